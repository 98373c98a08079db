using DEngine.Threads;

namespace DEngine.Runtime.Tests.Threads;

/// <summary>Simulates all threads on one. Each wait is recorded, and the other threads' actions run inside it.</summary>
internal readonly struct ScriptedThreads : IThreads
{
    [ThreadStatic]
    private static Script? _script;

    private static Script Current => _script ?? throw new InvalidOperationException("no script has been begun on this thread");

    public static Script Begin() => _script = new Script();

    public static void Step(string at)
    {
    }

    public static void Enter(object gate, string at)
    {
        Assert.False(Current.IsHeld);
        Current.IsHeld = true;
    }

    public static void Exit(object gate)
    {
        Assert.True(Current.IsHeld);
        Current.IsHeld = false;
    }

    public static void Wait(AutoResetEvent signal, TimeSpan time)
    {
        Assert.NotNull(signal);
        Assert.False(Current.IsHeld);
        Current.Waits.Add(time);
        if (Current.Meanwhile.TryDequeue(out Action? others)) others();
    }

    public static void Set(AutoResetEvent signal)
    {
        Assert.NotNull(signal);
        Assert.False(Current.IsHeld);
        Current.Wakes++;
    }

    public static CancellationTokenRegistration Register(Action<object?> callback, object state, CancellationToken cancellationToken) =>
        throw new InvalidOperationException("nothing is cancelled");

    public static void Unregister(CancellationTokenRegistration registration) => throw new InvalidOperationException("nothing is cancelled");

    internal sealed class Script
    {
        public bool IsHeld { get; set; }

        public int Wakes { get; set; }

        public List<TimeSpan> Waits { get; } = [];

        /// <summary>The other threads' actions. Each wait runs one of them.</summary>
        public Queue<Action> Meanwhile { get; } = new();
    }
}
