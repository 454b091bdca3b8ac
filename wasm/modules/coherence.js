/* @ts-self-types="./coherence.d.ts" */

export class F32Array {
    __destroy_into_raw() {
        const ptr = this.__wbg_ptr;
        this.__wbg_ptr = 0;
        F32ArrayFinalization.unregister(this);
        return ptr;
    }
    free() {
        const ptr = this.__destroy_into_raw();
        wasm.__wbg_f32array_free(ptr, 0);
    }
    /**
     * `length` zeros.
     * @param {number} length
     */
    constructor(length) {
        const ret = wasm.f32array_new(length);
        if (ret[2]) {
            throw takeFromExternrefTable0(ret[1]);
        }
        this.__wbg_ptr = ret[0];
        F32ArrayFinalization.register(this, this.__wbg_ptr, this);
        return this;
    }
    /**
     * Where the values are; the memory may grow, and views of it must then be made anew.
     * @returns {number}
     */
    get pointer() {
        const ret = wasm.f32array_pointer(this.__wbg_ptr);
        return ret >>> 0;
    }
}
if (Symbol.dispose) F32Array.prototype[Symbol.dispose] = F32Array.prototype.free;

export class F64Array {
    __destroy_into_raw() {
        const ptr = this.__wbg_ptr;
        this.__wbg_ptr = 0;
        F64ArrayFinalization.unregister(this);
        return ptr;
    }
    free() {
        const ptr = this.__destroy_into_raw();
        wasm.__wbg_f64array_free(ptr, 0);
    }
    /**
     * `length` zeros.
     * @param {number} length
     */
    constructor(length) {
        const ret = wasm.f64array_new(length);
        if (ret[2]) {
            throw takeFromExternrefTable0(ret[1]);
        }
        this.__wbg_ptr = ret[0];
        F64ArrayFinalization.register(this, this.__wbg_ptr, this);
        return this;
    }
    /**
     * Where the values are; the memory may grow, and views of it must then be made anew.
     * @returns {number}
     */
    get pointer() {
        const ret = wasm.f64array_pointer(this.__wbg_ptr);
        return ret >>> 0;
    }
}
if (Symbol.dispose) F64Array.prototype[Symbol.dispose] = F64Array.prototype.free;

/**
 * Coefficients of one block of real samples at many frequencies.
 */
export class GoertzelBankF32 {
    __destroy_into_raw() {
        const ptr = this.__wbg_ptr;
        this.__wbg_ptr = 0;
        GoertzelBankF32Finalization.unregister(this);
        return ptr;
    }
    free() {
        const ptr = this.__destroy_into_raw();
        wasm.__wbg_goertzelbankf32_free(ptr, 0);
    }
    /**
     * @returns {number}
     */
    get im() {
        const ret = wasm.goertzelbankf32_im(this.__wbg_ptr);
        return ret >>> 0;
    }
    /**
     * * `angles` - ω·h of each frequency, rad a sample, 1 to 2^16 of them; copied
     * * `max_values` - samples of the longest block, 1 or more
     *
     * Errors: E_KERNEL_RANGE, E_KERNEL_MEMORY.
     * @param {F64Array} angles
     * @param {number} max_values
     */
    constructor(angles, max_values) {
        _assertClass(angles, F64Array);
        const ret = wasm.goertzelbankf32_new(angles.__wbg_ptr, max_values);
        if (ret[2]) {
            throw takeFromExternrefTable0(ret[1]);
        }
        this.__wbg_ptr = ret[0];
        GoertzelBankF32Finalization.register(this, this.__wbg_ptr, this);
        return this;
    }
    /**
     * @returns {number}
     */
    get re() {
        const ret = wasm.goertzelbankf32_re(this.__wbg_ptr);
        return ret >>> 0;
    }
    /**
     * `re` and `im` of every frequency from the first `length` samples; 0 from none.
     *
     * Errors: E_KERNEL_LENGTH when the block is shorter.
     * @param {number} length
     */
    transform(length) {
        const ret = wasm.goertzelbankf32_transform(this.__wbg_ptr, length);
        if (ret[1]) {
            throw takeFromExternrefTable0(ret[0]);
        }
    }
    /**
     * The block, written by the caller.
     * @returns {number}
     */
    get values() {
        const ret = wasm.goertzelbankf32_values(this.__wbg_ptr);
        return ret >>> 0;
    }
}
if (Symbol.dispose) GoertzelBankF32.prototype[Symbol.dispose] = GoertzelBankF32.prototype.free;

/**
 * Coefficients of one block of real samples at many frequencies.
 */
export class GoertzelBankF64 {
    __destroy_into_raw() {
        const ptr = this.__wbg_ptr;
        this.__wbg_ptr = 0;
        GoertzelBankF64Finalization.unregister(this);
        return ptr;
    }
    free() {
        const ptr = this.__destroy_into_raw();
        wasm.__wbg_goertzelbankf64_free(ptr, 0);
    }
    /**
     * @returns {number}
     */
    get im() {
        const ret = wasm.goertzelbankf64_im(this.__wbg_ptr);
        return ret >>> 0;
    }
    /**
     * * `angles` - ω·h of each frequency, rad a sample, 1 to 2^16 of them; copied
     * * `max_values` - samples of the longest block, 1 or more
     *
     * Errors: E_KERNEL_RANGE, E_KERNEL_MEMORY.
     * @param {F64Array} angles
     * @param {number} max_values
     */
    constructor(angles, max_values) {
        _assertClass(angles, F64Array);
        const ret = wasm.goertzelbankf64_new(angles.__wbg_ptr, max_values);
        if (ret[2]) {
            throw takeFromExternrefTable0(ret[1]);
        }
        this.__wbg_ptr = ret[0];
        GoertzelBankF64Finalization.register(this, this.__wbg_ptr, this);
        return this;
    }
    /**
     * @returns {number}
     */
    get re() {
        const ret = wasm.goertzelbankf64_re(this.__wbg_ptr);
        return ret >>> 0;
    }
    /**
     * `re` and `im` of every frequency from the first `length` samples; 0 from none.
     *
     * Errors: E_KERNEL_LENGTH when the block is shorter.
     * @param {number} length
     */
    transform(length) {
        const ret = wasm.goertzelbankf64_transform(this.__wbg_ptr, length);
        if (ret[1]) {
            throw takeFromExternrefTable0(ret[0]);
        }
    }
    /**
     * The block, written by the caller.
     * @returns {number}
     */
    get values() {
        const ret = wasm.goertzelbankf64_values(this.__wbg_ptr);
        return ret >>> 0;
    }
}
if (Symbol.dispose) GoertzelBankF64.prototype[Symbol.dispose] = GoertzelBankF64.prototype.free;

export class I32Array {
    __destroy_into_raw() {
        const ptr = this.__wbg_ptr;
        this.__wbg_ptr = 0;
        I32ArrayFinalization.unregister(this);
        return ptr;
    }
    free() {
        const ptr = this.__destroy_into_raw();
        wasm.__wbg_i32array_free(ptr, 0);
    }
    /**
     * `length` zeros.
     * @param {number} length
     */
    constructor(length) {
        const ret = wasm.i32array_new(length);
        if (ret[2]) {
            throw takeFromExternrefTable0(ret[1]);
        }
        this.__wbg_ptr = ret[0];
        I32ArrayFinalization.register(this, this.__wbg_ptr, this);
        return this;
    }
    /**
     * Where the values are; the memory may grow, and views of it must then be made anew.
     * @returns {number}
     */
    get pointer() {
        const ret = wasm.i32array_pointer(this.__wbg_ptr);
        return ret >>> 0;
    }
}
if (Symbol.dispose) I32Array.prototype[Symbol.dispose] = I32Array.prototype.free;

/**
 * Many streams, each with its own T, advanced together.
 *
 * `phases` and `past` hold one row a time step, of all streams side by side; `t` and `sums` a row of real and
 * one of imaginary parts. The caller writes `phases`, and after a call brings `past` up to date and reads
 * T = a^m·t + (1-a)·sums, m = count mod 16.
 */
export class LeakyBankF32 {
    __destroy_into_raw() {
        const ptr = this.__wbg_ptr;
        this.__wbg_ptr = 0;
        LeakyBankF32Finalization.unregister(this);
        return ptr;
    }
    free() {
        const ptr = this.__destroy_into_raw();
        wasm.__wbg_leakybankf32_free(ptr, 0);
    }
    /**
     * Advances every stream by the first `steps` rows of `phases`.
     *
     * * `count` - samples that each stream had before, a whole number under 2^53
     *
     * Errors: E_KERNEL_LENGTH when there are fewer rows, E_KERNEL_RANGE.
     * @param {number} steps
     * @param {number} count
     */
    advance(steps, count) {
        const ret = wasm.leakybankf32_advance(this.__wbg_ptr, steps, count);
        if (ret[1]) {
            throw takeFromExternrefTable0(ret[0]);
        }
    }
    /**
     * * `form` - 0 REF, 1 AUTO, 2 CYCLIC
     * * `streams` - 1 to 2^20; `max_steps` - rows of `phases`, 1 or more; `lag` - L in samples, 0 for REF
     * * `omega` - rad/s; `step` - h and `tau` in seconds, above 0
     *
     * Errors: E_KERNEL_RANGE, E_KERNEL_MEMORY.
     * @param {number} form
     * @param {number} streams
     * @param {number} max_steps
     * @param {number} lag
     * @param {number} omega
     * @param {number} step
     * @param {number} tau
     */
    constructor(form, streams, max_steps, lag, omega, step, tau) {
        const ret = wasm.leakybankf32_new(form, streams, max_steps, lag, omega, step, tau);
        if (ret[2]) {
            throw takeFromExternrefTable0(ret[1]);
        }
        this.__wbg_ptr = ret[0];
        LeakyBankF32Finalization.register(this, this.__wbg_ptr, this);
        return this;
    }
    /**
     * @returns {number}
     */
    get past() {
        const ret = wasm.leakybankf32_past(this.__wbg_ptr);
        return ret >>> 0;
    }
    /**
     * @returns {number}
     */
    get phases() {
        const ret = wasm.leakybankf32_phases(this.__wbg_ptr);
        return ret >>> 0;
    }
    /**
     * @returns {number}
     */
    get sums() {
        const ret = wasm.leakybankf32_sums(this.__wbg_ptr);
        return ret >>> 0;
    }
    /**
     * @returns {number}
     */
    get t() {
        const ret = wasm.leakybankf32_t(this.__wbg_ptr);
        return ret >>> 0;
    }
}
if (Symbol.dispose) LeakyBankF32.prototype[Symbol.dispose] = LeakyBankF32.prototype.free;

/**
 * Many streams, each with its own T, advanced together.
 *
 * `phases` and `past` hold one row a time step, of all streams side by side; `t` and `sums` a row of real and
 * one of imaginary parts. The caller writes `phases`, and after a call brings `past` up to date and reads
 * T = a^m·t + (1-a)·sums, m = count mod 16.
 */
export class LeakyBankF64 {
    __destroy_into_raw() {
        const ptr = this.__wbg_ptr;
        this.__wbg_ptr = 0;
        LeakyBankF64Finalization.unregister(this);
        return ptr;
    }
    free() {
        const ptr = this.__destroy_into_raw();
        wasm.__wbg_leakybankf64_free(ptr, 0);
    }
    /**
     * Advances every stream by the first `steps` rows of `phases`.
     *
     * * `count` - samples that each stream had before, a whole number under 2^53
     *
     * Errors: E_KERNEL_LENGTH when there are fewer rows, E_KERNEL_RANGE.
     * @param {number} steps
     * @param {number} count
     */
    advance(steps, count) {
        const ret = wasm.leakybankf64_advance(this.__wbg_ptr, steps, count);
        if (ret[1]) {
            throw takeFromExternrefTable0(ret[0]);
        }
    }
    /**
     * * `form` - 0 REF, 1 AUTO, 2 CYCLIC
     * * `streams` - 1 to 2^20; `max_steps` - rows of `phases`, 1 or more; `lag` - L in samples, 0 for REF
     * * `omega` - rad/s; `step` - h and `tau` in seconds, above 0
     *
     * Errors: E_KERNEL_RANGE, E_KERNEL_MEMORY.
     * @param {number} form
     * @param {number} streams
     * @param {number} max_steps
     * @param {number} lag
     * @param {number} omega
     * @param {number} step
     * @param {number} tau
     */
    constructor(form, streams, max_steps, lag, omega, step, tau) {
        const ret = wasm.leakybankf64_new(form, streams, max_steps, lag, omega, step, tau);
        if (ret[2]) {
            throw takeFromExternrefTable0(ret[1]);
        }
        this.__wbg_ptr = ret[0];
        LeakyBankF64Finalization.register(this, this.__wbg_ptr, this);
        return this;
    }
    /**
     * @returns {number}
     */
    get past() {
        const ret = wasm.leakybankf64_past(this.__wbg_ptr);
        return ret >>> 0;
    }
    /**
     * @returns {number}
     */
    get phases() {
        const ret = wasm.leakybankf64_phases(this.__wbg_ptr);
        return ret >>> 0;
    }
    /**
     * @returns {number}
     */
    get sums() {
        const ret = wasm.leakybankf64_sums(this.__wbg_ptr);
        return ret >>> 0;
    }
    /**
     * @returns {number}
     */
    get t() {
        const ret = wasm.leakybankf64_t(this.__wbg_ptr);
        return ret >>> 0;
    }
}
if (Symbol.dispose) LeakyBankF64.prototype[Symbol.dispose] = LeakyBankF64.prototype.free;

/**
 * Breathing rhythm: 10 s a cycle, 4 s in and 6 s out, each a raised cosine.
 *
 * * `times` - seconds, any sign; `depths` - 0 empty to 1 full, written; 0 for a time that is not finite
 *
 * Errors: E_KERNEL_LENGTH.
 * @param {F64Array} times
 * @param {F64Array} depths
 * @param {number} length
 */
export function breathing(times, depths, length) {
    _assertClass(times, F64Array);
    _assertClass(depths, F64Array);
    const ret = wasm.breathing(times.__wbg_ptr, depths.__wbg_ptr, length);
    if (ret[1]) {
        throw takeFromExternrefTable0(ret[0]);
    }
}

/**
 * Which of the first `length` reports carry a global collapse: |T|² >= I_c, and within acos(2·I_c - 1) of the median's
 * direction by r > 0 and r² >= (2·I_c - 1)²·|T|²·|m|², r = Re(T·conj m), in integers.
 *
 * * `threshold` - I_c in Q1.30, 0 to 2^30
 * * `standing` - one a report, written: 0 not collapsed, 1 collapsed in another direction, 2 collapsed and near
 * * `result` - the median's re, im, written
 *
 * Returns the weight of the reports of standing 2. Errors as [`weighted_sum`], E_KERNEL_RANGE.
 * @param {F64Array} weights
 * @param {I32Array} re
 * @param {I32Array} im
 * @param {number} length
 * @param {number} threshold
 * @param {I32Array} standing
 * @param {I32Array} result
 * @returns {number}
 */
export function decision(weights, re, im, length, threshold, standing, result) {
    _assertClass(weights, F64Array);
    _assertClass(re, I32Array);
    _assertClass(im, I32Array);
    _assertClass(standing, I32Array);
    _assertClass(result, I32Array);
    const ret = wasm.decision(weights.__wbg_ptr, re.__wbg_ptr, im.__wbg_ptr, length, threshold, standing.__wbg_ptr, result.__wbg_ptr);
    if (ret[2]) {
        throw takeFromExternrefTable0(ret[1]);
    }
    return ret[0];
}

/**
 * Field coherence, a variance score: 1/(1 + population variance) of the first `length` values.
 *
 * Returns it in [0, 1]; 1 of one value or none. Errors: E_KERNEL_LENGTH.
 * @param {F64Array} values
 * @param {number} length
 * @returns {number}
 */
export function field_coherence(values, length) {
    _assertClass(values, F64Array);
    const ret = wasm.field_coherence(values.__wbg_ptr, length);
    if (ret[2]) {
        throw takeFromExternrefTable0(ret[1]);
    }
    return ret[0];
}

/**
 * Weighted geometric median of the first `length` reports, by 64 Weiszfeld steps from the weighted mean, in Q1.30.
 *
 * Arguments and errors as [`weighted_sum`]; the order of the reports is part of the result.
 * @param {F64Array} weights
 * @param {I32Array} re
 * @param {I32Array} im
 * @param {number} length
 * @param {I32Array} result
 */
export function geometric_median(weights, re, im, length, result) {
    _assertClass(weights, F64Array);
    _assertClass(re, I32Array);
    _assertClass(im, I32Array);
    _assertClass(result, I32Array);
    const ret = wasm.geometric_median(weights.__wbg_ptr, re.__wbg_ptr, im.__wbg_ptr, length, result.__wbg_ptr);
    if (ret[1]) {
        throw takeFromExternrefTable0(ret[0]);
    }
}

/**
 * Golden-angle lattice (Vogel 1979): point k at angle k·2π(1-1/φ), radius √k.
 *
 * * `x`, `y` - coordinates of the first `length` points, written
 *
 * Errors: E_KERNEL_LENGTH.
 * @param {F64Array} x
 * @param {F64Array} y
 * @param {number} length
 */
export function golden_lattice(x, y, length) {
    _assertClass(x, F64Array);
    _assertClass(y, F64Array);
    const ret = wasm.golden_lattice(x.__wbg_ptr, y.__wbg_ptr, length);
    if (ret[1]) {
        throw takeFromExternrefTable0(ret[0]);
    }
}

/**
 * Nearness to the nearest of seven harmonics: max_h 1/(1+|f-h|).
 *
 * * `frequencies` - Hz; `scores` - in [0, 1], written; 0 for a frequency that is not finite
 *
 * Errors: E_KERNEL_LENGTH.
 * @param {F64Array} frequencies
 * @param {F64Array} scores
 * @param {number} length
 */
export function harmonic_resonance(frequencies, scores, length) {
    _assertClass(frequencies, F64Array);
    _assertClass(scores, F64Array);
    const ret = wasm.harmonic_resonance(frequencies.__wbg_ptr, scores.__wbg_ptr, length);
    if (ret[1]) {
        throw takeFromExternrefTable0(ret[0]);
    }
}

/**
 * Phase-locking value of the first `length` samples of two series.
 *
 * * `a`, `b` - phases, rad
 *
 * Returns it in [0, 1]; 0 of no samples. Errors: E_KERNEL_LENGTH when a series is shorter than `length`.
 * @param {F32Array} a
 * @param {F32Array} b
 * @param {number} length
 * @returns {number}
 */
export function phase_locking_f32(a, b, length) {
    _assertClass(a, F32Array);
    _assertClass(b, F32Array);
    const ret = wasm.phase_locking_f32(a.__wbg_ptr, b.__wbg_ptr, length);
    if (ret[2]) {
        throw takeFromExternrefTable0(ret[1]);
    }
    return ret[0];
}

/**
 * Phase-locking value of the first `length` samples of two series.
 *
 * * `a`, `b` - phases, rad
 *
 * Returns it in [0, 1]; 0 of no samples. Errors: E_KERNEL_LENGTH when a series is shorter than `length`.
 * @param {F64Array} a
 * @param {F64Array} b
 * @param {number} length
 * @returns {number}
 */
export function phase_locking_f64(a, b, length) {
    _assertClass(a, F64Array);
    _assertClass(b, F64Array);
    const ret = wasm.phase_locking_f64(a.__wbg_ptr, b.__wbg_ptr, length);
    if (ret[2]) {
        throw takeFromExternrefTable0(ret[1]);
    }
    return ret[0];
}

/**
 * Phase-locking values of all pairs of channels.
 *
 * * `phases` - rad, `channels` series of `length` samples one after the other
 * * `channels` - 1 to 4096
 * * `values` - channels² values by rows, written; symmetric, the share of finite samples on the diagonal
 *
 * Errors: E_KERNEL_LENGTH when an array is too short, E_KERNEL_RANGE, E_KERNEL_MEMORY.
 * @param {F32Array} phases
 * @param {number} channels
 * @param {number} length
 * @param {F64Array} values
 */
export function phase_locking_matrix_f32(phases, channels, length, values) {
    _assertClass(phases, F32Array);
    _assertClass(values, F64Array);
    const ret = wasm.phase_locking_matrix_f32(phases.__wbg_ptr, channels, length, values.__wbg_ptr);
    if (ret[1]) {
        throw takeFromExternrefTable0(ret[0]);
    }
}

/**
 * Phase-locking values of all pairs of channels.
 *
 * * `phases` - rad, `channels` series of `length` samples one after the other
 * * `channels` - 1 to 4096
 * * `values` - channels² values by rows, written; symmetric, the share of finite samples on the diagonal
 *
 * Errors: E_KERNEL_LENGTH when an array is too short, E_KERNEL_RANGE, E_KERNEL_MEMORY.
 * @param {F64Array} phases
 * @param {number} channels
 * @param {number} length
 * @param {F64Array} values
 */
export function phase_locking_matrix_f64(phases, channels, length, values) {
    _assertClass(phases, F64Array);
    _assertClass(values, F64Array);
    const ret = wasm.phase_locking_matrix_f64(phases.__wbg_ptr, channels, length, values.__wbg_ptr);
    if (ret[1]) {
        throw takeFromExternrefTable0(ret[0]);
    }
}

/**
 * Unit phasors of the first `length` phases.
 *
 * * `phases` - rad; one that is not finite gives 0
 * * `re`, `im` - cosines and sines, written
 *
 * Errors: E_KERNEL_LENGTH when an array is shorter than `length`.
 * @param {F32Array} phases
 * @param {F32Array} re
 * @param {F32Array} im
 * @param {number} length
 */
export function phasors_f32(phases, re, im, length) {
    _assertClass(phases, F32Array);
    _assertClass(re, F32Array);
    _assertClass(im, F32Array);
    const ret = wasm.phasors_f32(phases.__wbg_ptr, re.__wbg_ptr, im.__wbg_ptr, length);
    if (ret[1]) {
        throw takeFromExternrefTable0(ret[0]);
    }
}

/**
 * Unit phasors of the first `length` phases.
 *
 * * `phases` - rad; one that is not finite gives 0
 * * `re`, `im` - cosines and sines, written
 *
 * Errors: E_KERNEL_LENGTH when an array is shorter than `length`.
 * @param {F64Array} phases
 * @param {F64Array} re
 * @param {F64Array} im
 * @param {number} length
 */
export function phasors_f64(phases, re, im, length) {
    _assertClass(phases, F64Array);
    _assertClass(re, F64Array);
    _assertClass(im, F64Array);
    const ret = wasm.phasors_f64(phases.__wbg_ptr, re.__wbg_ptr, im.__wbg_ptr, length);
    if (ret[1]) {
        throw takeFromExternrefTable0(ret[0]);
    }
}

/**
 * Quantises the first `length` values to Q1.30, round half to even.
 *
 * * `values` - in [-1, 1]
 * * `quantised` - integers in [-2^30, 2^30], written
 *
 * Errors: E_QUANTISE_RANGE when a value is not a number or clearly outside (nothing after it is written),
 * E_KERNEL_LENGTH.
 * @param {F64Array} values
 * @param {I32Array} quantised
 * @param {number} length
 */
export function quantise(values, quantised, length) {
    _assertClass(values, F64Array);
    _assertClass(quantised, I32Array);
    const ret = wasm.quantise(values.__wbg_ptr, quantised.__wbg_ptr, length);
    if (ret[1]) {
        throw takeFromExternrefTable0(ret[0]);
    }
}

/**
 * Phases of the first `length` samples.
 *
 * * `step` - round(f·2^32/fs); `start` - accumulator at the first sample
 * * `phases` - rad, in [0, 2π), written
 *
 * Returns the accumulator after the last sample: what the next call starts from. Errors: E_KERNEL_LENGTH.
 * @param {number} step
 * @param {number} start
 * @param {F64Array} phases
 * @param {number} length
 * @returns {number}
 */
export function synthesise_phases(step, start, phases, length) {
    _assertClass(phases, F64Array);
    const ret = wasm.synthesise_phases(step, start, phases.__wbg_ptr, length);
    if (ret[2]) {
        throw takeFromExternrefTable0(ret[1]);
    }
    return ret[0] >>> 0;
}

/**
 * A cosine of amplitude 1: the first `length` samples.
 *
 * Arguments, result and errors as [`synthesise_phases`].
 * @param {number} step
 * @param {number} start
 * @param {F32Array} values
 * @param {number} length
 * @returns {number}
 */
export function synthesise_tone_f32(step, start, values, length) {
    _assertClass(values, F32Array);
    const ret = wasm.synthesise_tone_f32(step, start, values.__wbg_ptr, length);
    if (ret[2]) {
        throw takeFromExternrefTable0(ret[1]);
    }
    return ret[0] >>> 0;
}

/**
 * A cosine of amplitude 1: the first `length` samples.
 *
 * Arguments, result and errors as [`synthesise_phases`].
 * @param {number} step
 * @param {number} start
 * @param {F64Array} values
 * @param {number} length
 * @returns {number}
 */
export function synthesise_tone_f64(step, start, values, length) {
    _assertClass(values, F64Array);
    const ret = wasm.synthesise_tone_f64(step, start, values.__wbg_ptr, length);
    if (ret[2]) {
        throw takeFromExternrefTable0(ret[1]);
    }
    return ret[0] >>> 0;
}

/**
 * T_global = ⌊Σ w·T / Σw⌋ in Q1.30 of the first `length` reports.
 *
 * * `weights` - whole, >= 0, Σw < 2^33
 * * `re`, `im` - T in Q1.30, in the unit disc
 * * `result` - re, im, written; 0 when nobody of weight reports
 *
 * Errors: E_REPORT_RANGE, E_KERNEL_LENGTH.
 * @param {F64Array} weights
 * @param {I32Array} re
 * @param {I32Array} im
 * @param {number} length
 * @param {I32Array} result
 */
export function weighted_sum(weights, re, im, length, result) {
    _assertClass(weights, F64Array);
    _assertClass(re, I32Array);
    _assertClass(im, I32Array);
    _assertClass(result, I32Array);
    const ret = wasm.weighted_sum(weights.__wbg_ptr, re.__wbg_ptr, im.__wbg_ptr, length, result.__wbg_ptr);
    if (ret[1]) {
        throw takeFromExternrefTable0(ret[0]);
    }
}
function __wbg_get_imports() {
    const import0 = {
        __proto__: null,
        __wbg___wbindgen_throw_5fdf39e2e70b75b3: function(arg0, arg1) {
            throw new Error(getStringFromWasm0(arg0, arg1));
        },
        __wbindgen_generic_0000000000000001: function(arg0, arg1) {
            // Cast intrinsic for `Ref(String) -> Externref`.
            const ret = getStringFromWasm0(arg0, arg1);
            return ret;
        },
        __wbindgen_init_externref_table: function() {
            const table = wasm.__wbindgen_externrefs;
            table.set(0, undefined);
            table.set(1024, undefined);
            table.set(1025, null);
            table.set(1026, true);
            table.set(1027, false);
        },
    };
    return {
        __proto__: null,
        "./coherence_bg.js": import0,
    };
}

const F32ArrayFinalization = (typeof FinalizationRegistry === 'undefined')
    ? { register: () => {}, unregister: () => {} }
    : new FinalizationRegistry(ptr => wasm.__wbg_f32array_free(ptr, 1));
const F64ArrayFinalization = (typeof FinalizationRegistry === 'undefined')
    ? { register: () => {}, unregister: () => {} }
    : new FinalizationRegistry(ptr => wasm.__wbg_f64array_free(ptr, 1));
const GoertzelBankF32Finalization = (typeof FinalizationRegistry === 'undefined')
    ? { register: () => {}, unregister: () => {} }
    : new FinalizationRegistry(ptr => wasm.__wbg_goertzelbankf32_free(ptr, 1));
const GoertzelBankF64Finalization = (typeof FinalizationRegistry === 'undefined')
    ? { register: () => {}, unregister: () => {} }
    : new FinalizationRegistry(ptr => wasm.__wbg_goertzelbankf64_free(ptr, 1));
const I32ArrayFinalization = (typeof FinalizationRegistry === 'undefined')
    ? { register: () => {}, unregister: () => {} }
    : new FinalizationRegistry(ptr => wasm.__wbg_i32array_free(ptr, 1));
const LeakyBankF32Finalization = (typeof FinalizationRegistry === 'undefined')
    ? { register: () => {}, unregister: () => {} }
    : new FinalizationRegistry(ptr => wasm.__wbg_leakybankf32_free(ptr, 1));
const LeakyBankF64Finalization = (typeof FinalizationRegistry === 'undefined')
    ? { register: () => {}, unregister: () => {} }
    : new FinalizationRegistry(ptr => wasm.__wbg_leakybankf64_free(ptr, 1));

function _assertClass(instance, klass) {
    if (!(instance instanceof klass)) {
        throw new Error(`expected instance of ${klass.name}`);
    }
}

function getStringFromWasm0(ptr, len) {
    ptr = ptr >>> 0;
    if (len <= 12) {
        const mem = getUint8ArrayMemory0();
        const end = ptr + len;
        let str = '';
        let i = ptr;
        for (; i + 4 <= end; i += 4) {
            const a = mem[i], b = mem[i + 1], c = mem[i + 2], d = mem[i + 3];
            if ((a | b | c | d) > 0x7F) break;
            str += String.fromCharCode(a, b, c, d);
        }
        for (; i < end; i++) {
            if (mem[i] > 0x7F) break;
            str += String.fromCharCode(mem[i]);
        }
        if (i === end) return str;
    }
    return decodeText(getUint8ArrayMemory0().subarray(ptr, ptr + len));
}

let cachedUint8ArrayMemory0 = null;
function getUint8ArrayMemory0() {
    if (cachedUint8ArrayMemory0 === null || cachedUint8ArrayMemory0.byteLength === 0) {
        cachedUint8ArrayMemory0 = new Uint8Array(wasm.memory.buffer);
    }
    return cachedUint8ArrayMemory0;
}

function takeFromExternrefTable0(idx) {
    const value = wasm.__wbindgen_externrefs.get(idx);
    wasm.__externref_table_dealloc(idx);
    return value;
}

let cachedTextDecoder = new TextDecoder('utf-8', { ignoreBOM: true });
cachedTextDecoder.decode();
const MAX_SAFARI_DECODE_BYTES = 2146435072;
let numBytesDecoded = 0;
function decodeText(bytes) {
    numBytesDecoded += bytes.length;
    if (numBytesDecoded >= MAX_SAFARI_DECODE_BYTES) {
        cachedTextDecoder = new TextDecoder('utf-8', { ignoreBOM: true });
        cachedTextDecoder.decode();
        numBytesDecoded = bytes.length;
    }
    return cachedTextDecoder.decode(bytes);
}

let wasmModule, wasmInstance, wasm;
function __wbg_finalize_init(instance, module) {
    wasmInstance = instance;
    wasm = instance.exports;
    wasmModule = module;
    cachedUint8ArrayMemory0 = null;
    wasm.__wbindgen_start();
    return wasm;
}

async function __wbg_load(module, imports) {
    if (typeof Response === 'function' && module instanceof Response) {
        if (!module.ok) {
            throw new Error(`failed to fetch Wasm: ${module.status} ${module.statusText} fetching '${module.url}'`);
        }

        if (typeof WebAssembly.instantiateStreaming === 'function') {
            try {
                return await WebAssembly.instantiateStreaming(module, imports);
            } catch (e) {
                const validResponse = expectedResponseType(module.type);

                if (validResponse && module.headers.get('Content-Type') !== 'application/wasm') {
                    console.warn("`WebAssembly.instantiateStreaming` failed because your server does not serve Wasm with `application/wasm` MIME type. Falling back to `WebAssembly.instantiate` which is slower. Original error:\n", e);

                } else { throw e; }
            }
        }

        const bytes = await module.arrayBuffer();
        return await WebAssembly.instantiate(bytes, imports);
    } else {
        const instance = await WebAssembly.instantiate(module, imports);

        if (instance instanceof WebAssembly.Instance) {
            return { instance, module };
        } else {
            return instance;
        }
    }

    function expectedResponseType(type) {
        switch (type) {
            case 'basic': case 'cors': case 'default': return true;
        }
        return false;
    }
}

function initSync(module) {
    if (wasm !== undefined) return wasm;


    if (module !== undefined) {
        if (Object.getPrototypeOf(module) === Object.prototype) {
            ({module} = module)
        } else {
            console.warn('using deprecated parameters for `initSync()`; pass a single object instead')
        }
    }

    const imports = __wbg_get_imports();
    if (!(module instanceof WebAssembly.Module)) {
        module = new WebAssembly.Module(module);
    }
    const instance = new WebAssembly.Instance(module, imports);
    return __wbg_finalize_init(instance, module);
}

let __wbg_init_promise;
async function __wbg_init(module_or_path) {
    if (wasm !== undefined) return wasm;
    if (__wbg_init_promise === undefined) {
        __wbg_init_promise = __wbg_init_once(module_or_path);
        __wbg_init_promise.catch(() => { __wbg_init_promise = undefined; });
    }
    return __wbg_init_promise;
}

async function __wbg_init_once(module_or_path) {

    if (module_or_path !== undefined) {
        if (Object.getPrototypeOf(module_or_path) === Object.prototype) {
            ({module_or_path} = module_or_path)
        } else {
            console.warn('using deprecated parameters for the initialization function; pass a single object instead')
        }
    }


    const imports = __wbg_get_imports();

    if (typeof module_or_path === 'string' || (typeof Request === 'function' && module_or_path instanceof Request) || (typeof URL === 'function' && module_or_path instanceof URL)) {
        module_or_path = fetch(module_or_path);
    }

    const { instance, module } = await __wbg_load(await module_or_path, imports);

    return __wbg_finalize_init(instance, module);
}

export { initSync, __wbg_init as default };
