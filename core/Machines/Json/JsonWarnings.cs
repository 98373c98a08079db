using System.Collections.Concurrent;

namespace DEngine.Core.StateMachine.Json;

/// <summary>Collects warnings about a state machine's types and values, one for each member and cause. Thread-safe.</summary>
internal sealed class JsonWarnings
{
    private readonly ConcurrentDictionary<(object Member, string Cause), bool> _seen = new();
    private readonly ConcurrentQueue<string> _waiting = new();
    private volatile Action<string>? _listener;

    /// <summary>Delivers the warnings so far to a listener. Each later warning is delivered on the thread that finds it, which may be the event loop.</summary>
    public void Listen(Action<string> listener)
    {
        _listener = listener;
        Deliver();
    }

    public bool IsFirst(object member, string cause) => !_seen.ContainsKey((member, cause)) && _seen.TryAdd((member, cause), true);

    public void Add(string warning)
    {
        _waiting.Enqueue(warning);
        Deliver();
    }

    private void Deliver()
    {
        while (_listener is { } listener && _waiting.TryDequeue(out string? warning)) listener(warning);
    }
}
