namespace DEngine.Events;

/// <summary>Marks all code that one call of a handler runs, until that call ends. The commands that it sends to its own service are known by this.</summary>
internal sealed class HandlerFlow : IDisposable
{
    private static readonly AsyncLocal<HandlerFlow?> Current = new();

    private volatile string? _machine;

    /// <summary>Marks the calling async method, and what it calls.</summary>
    public HandlerFlow(string machine) => (_machine, Current.Value) = (machine, this);

    /// <summary>Whether the calling code is a handler of this state machine's events.</summary>
    public static bool IsOf(string machine) => Current.Value?._machine == machine;

    /// <summary>Tasks that the handler has left behind are ordinary callers from now on.</summary>
    public void Dispose() => _machine = null;
}
