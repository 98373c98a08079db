namespace DEngine.Runtime.Threads;

/// <summary>
/// Creates and identifies the threads that run a node's event loop, log and snapshots. These threads must not wait for the application's loggers and listeners.
/// </summary>
internal static class NodeThread
{
    [ThreadStatic]
    private static bool _isCurrent;

    /// <summary>Whether the calling thread is a node thread.</summary>
    public static bool IsCurrent => _isCurrent;

    /// <summary>Creates a node thread without starting it.</summary>
    public static Thread Create(string name, Action body) => new(() =>
    {
        _isCurrent = true;
        body();
    })
    { Name = name, IsBackground = true };
}
