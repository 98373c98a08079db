namespace DEngine.Runtime.Threads;

/// <summary>The threads of a node's loop, log and snapshots. They must not wait for the application's loggers and listeners.</summary>
internal static class NodeThread
{
    [ThreadStatic]
    private static bool _isCurrent;

    /// <summary>Whether the calling thread is one of them.</summary>
    public static bool IsCurrent => _isCurrent;

    /// <summary>Makes one, not started yet.</summary>
    public static Thread Create(string name, Action body) => new(() =>
    {
        _isCurrent = true;
        body();
    })
    { Name = name, IsBackground = true };
}
