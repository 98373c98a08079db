using System.Runtime.CompilerServices;

namespace DEngine.Threads;

/// <summary>
/// Abstracts the synchronization operations that threads use to hand work over. Production uses <see cref="RealThreads"/>. Tests substitute threads that run
/// one at a time, and try every interleaving of their steps over the same class. It is used with a struct constraint, so it costs nothing in production.
/// </summary>
internal interface IThreads
{
    /// <summary>Marks a scheduling point. Call it before each operation on data that several threads use without a lock.</summary>
    static abstract void Step([CallerMemberName] string at = "");

    /// <summary>Acquires the lock, as Monitor does.</summary>
    static abstract void Enter(object gate, string at);

    /// <inheritdoc cref="Enter"/>
    static abstract void Exit(object gate);

    /// <summary>Waits until the signal is set, for at most the given time, and resets it.</summary>
    static abstract void Wait(AutoResetEvent signal, TimeSpan time);

    /// <summary>Sets the signal.</summary>
    static abstract void Set(AutoResetEvent signal);

    /// <summary>Registers a cancellation callback, which runs on the thread that cancels.</summary>
    static abstract CancellationTokenRegistration Register(Action<object?> callback, object state, CancellationToken cancellationToken);

    /// <summary>Unregisters a callback. When this returns, the callback is not running and will not run.</summary>
    static abstract void Unregister(CancellationTokenRegistration registration);
}

/// <summary>The implementation that uses the runtime's real threads.</summary>
internal readonly struct RealThreads : IThreads
{
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static void Step(string at)
    {
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static void Enter(object gate, string at) => Monitor.Enter(gate);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static void Exit(object gate) => Monitor.Exit(gate);

    public static void Wait(AutoResetEvent signal, TimeSpan time) => signal.WaitOne(time);

    public static void Set(AutoResetEvent signal) => signal.Set();

    public static CancellationTokenRegistration Register(Action<object?> callback, object state, CancellationToken cancellationToken) =>
        cancellationToken.UnsafeRegister(callback, state);

    public static void Unregister(CancellationTokenRegistration registration) => registration.Dispose();
}
