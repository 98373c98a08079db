using System.Collections.Concurrent;

namespace DEngine.Core.StateMachine.Json;

/// <summary>Warnings about a state machine's types and values: one for each member and cause. Any thread.</summary>
internal sealed class JsonWarnings
{
    private readonly ConcurrentDictionary<(object Member, string Cause), bool> _seen = new();
    private readonly ConcurrentQueue<string> _waiting = new();
    private volatile Action<string>? _listener;

    /// <summary>Hands over the warnings so far, and each later one on the thread that finds it. That may be the loop.</summary>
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
