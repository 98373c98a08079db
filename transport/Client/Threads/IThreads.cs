using System.Runtime.CompilerServices;

namespace DEngine.Threads;

/// <summary>
/// What threads do to one another in a hand-over. Production has <see cref="RealThreads"/>. Tests put in threads of which one runs at a time, and try every
/// order of their steps over the same class. Struct-constrained, so that production pays nothing for it.
/// </summary>
internal interface IThreads
{
    /// <summary>Comes before each operation on what several threads use without a gate.</summary>
    static abstract void Step([CallerMemberName] string at = "");

    /// <summary>Takes the gate, as Monitor does.</summary>
    static abstract void Enter(object gate, string at);

    /// <inheritdoc cref="Enter"/>
    static abstract void Exit(object gate);

    /// <summary>Waits until the signal is set, at most that long, and resets it.</summary>
    static abstract void Wait(AutoResetEvent signal, TimeSpan time);

    /// <summary>Sets the signal.</summary>
    static abstract void Set(AutoResetEvent signal);

    /// <summary>Has a cancellation call back, on the thread that cancels.</summary>
    static abstract CancellationTokenRegistration Register(Action<object?> callback, object state, CancellationToken cancellationToken);

    /// <summary>Afterwards the callback does not run and will not run.</summary>
    static abstract void Unregister(CancellationTokenRegistration registration);
}

/// <summary>The threads of the runtime.</summary>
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
