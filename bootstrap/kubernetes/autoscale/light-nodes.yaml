# Each pod joins as a new light node. The secret kairos-light-ticket needs a ticket with enough uses and time:
# see `kairos invite --role light --help`. Add the ports and the Service for what these nodes are to serve.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: kairos-light
spec:
  template:
    spec:
      enableServiceLinks: false
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: kairos
          image: kairos-mesh
          # With the tag `latest`, the default would pull even an image that was loaded into the cluster.
          imagePullPolicy: IfNotPresent
          command: [sh, -c]
          args:
            - |
              # The first process gets only the signals that it traps, and a shell acts on them only while it waits.
              trap exit TERM
              if [ ! -e "$KAIROS_PATH/genesis" ]; then
                kairos join "$(cat /ticket/ticket)" --name "$POD" --profile server &
                wait $! || exit
              fi
              exec kairos run
          env:
            - name: POD
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - { name: KAIROS_PATH, value: /data/node }
            - { name: KAIROS_MONITORING_HOST, value: 0.0.0.0 }
            - { name: KAIROS_MONITORING_PORT, value: '9464' }
          ports:
            - { name: monitoring, containerPort: 9464 }
          readinessProbe:
            httpGet: { path: /readyz, port: monitoring }
          resources:
            requests: { cpu: 100m, memory: 256Mi }
            limits: { memory: 1Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: ticket, mountPath: /ticket, readOnly: true }
      volumes:
        - { name: data, emptyDir: {} }
        - name: ticket
          secret: { secretName: kairos-light-ticket }
