using System.Runtime.CompilerServices;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Threads;

namespace DEngine.Interleaving.Tests;

/// <summary>
/// Threading primitives for trying every interleaving of production code. Each operation that other threads can see is a step: a point at
/// which the test may switch to another thread.
/// </summary>
internal readonly struct ExploredThreads : IThreads, ISteps
{
    private static readonly ConditionalWeakTable<object, GateState> Gates = [];
    private static readonly ConditionalWeakTable<AutoResetEvent, StrongBox<bool>> Signals = [];

    public static void Step(string at = "") => ThreadSet.Step(at);

    /// <summary>Waits as an await does, without using the thread pool.</summary>
    public static void Await(ValueTask task)
    {
        ThreadSet.Step("await", () => task.IsCompleted);
        task.GetAwaiter().GetResult();
    }

    /// <inheritdoc cref="Await(ValueTask)"/>
    public static TResult Await<TResult>(ValueTask<TResult> task)
    {
        ThreadSet.Step("await", () => task.IsCompleted);
        return task.GetAwaiter().GetResult();
    }

    public static void Enter(object gate, string at)
    {
        GateState state = Gates.GetOrCreateValue(gate);
        ThreadSet.Step(at, () => !state.IsHeld);
        state.IsHeld = true;
    }

    public static void Exit(object gate) => Gates.GetOrCreateValue(gate).IsHeld = false;

    public static void Wait(AutoResetEvent signal, TimeSpan time)
    {
        StrongBox<bool> isSet = Signals.GetOrCreateValue(signal);
        ThreadSet.Step("wait", () => isSet.Value);
        isSet.Value = false;
    }

    public static void Set(AutoResetEvent signal)
    {
        ThreadSet.Step("wake");
        Signals.GetOrCreateValue(signal).Value = true;
    }

    public static CancellationTokenRegistration Register(Action<object?> callback, object state, CancellationToken cancellationToken)
    {
        var call = new Callback(callback, state);
        call.Registration = cancellationToken.UnsafeRegister(static call => ((Callback)call!).Run(), call);
        Callback.Last = call;
        return call.Registration;
    }

    /// <summary>Waits for a callback that has already started, as disposing of a registration does.</summary>
    public static void Unregister(CancellationTokenRegistration registration)
    {
        if (registration == default || registration.Unregister()) return;
        Callback call = Callback.Last!;
        if (call.Registration != registration) throw new InvalidOperationException("a thread has one registration at a time here");
        ThreadSet.Step("unregister", () => call.IsOver);
    }

    private sealed class GateState
    {
        public bool IsHeld { get; set; }
    }

    private sealed class Callback(Action<object?> callback, object state)
    {
        [ThreadStatic]
        public static Callback? Last;

        public CancellationTokenRegistration Registration { get; set; }

        public bool IsOver { get; private set; }

        public void Run()
        {
            callback(state);
            IsOver = true;
        }
    }
}
