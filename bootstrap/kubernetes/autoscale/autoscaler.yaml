# Set scale.requests_per_node on the full nodes. An adapter, such as prometheus-adapter, must offer
# max(kairos_scale_recommended_replicas) as an external metric of the same name.
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: kairos-light
spec:
  scaleTargetRef: { apiVersion: apps/v1, kind: Deployment, name: kairos-light }
  minReplicas: 1
  maxReplicas: 10
  metrics:
    - type: External
      external:
        metric: { name: kairos_scale_recommended_replicas }
        # The autoscaler divides the metric by this value, so it runs as many pods as the metric says.
        target: { type: AverageValue, averageValue: '1' }
  behavior:
    scaleDown: { stabilizationWindowSeconds: 600 }
