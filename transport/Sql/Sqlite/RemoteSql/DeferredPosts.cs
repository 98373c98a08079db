using DEngine.Threads;

namespace DEngine.Sqlite;

/// <summary>
/// Sends the requests that a channel has held back, if no later request has carried them. One timer serves the whole process. Thread-safe.
/// </summary>
internal static class DeferredPosts
{
    /// <summary>Until its cursor is closed, a snapshot can delay the truncation of the node's write-ahead log, for which new queries wait.</summary>
    private static readonly TimeSpan Delay = TimeSpan.FromMilliseconds(10);

    private static readonly Lock Gate = new();
    private static HashSet<SqlChannel> _waiting = [];

    public static void Add(SqlChannel channel)
    {
        lock (Gate)
        {
            if (_waiting.Add(channel) && _waiting.Count == 1) TimerThread.Shared.Once(Delay, static _ => Flush(), state: null);
        }
    }

    private static void Flush()
    {
        HashSet<SqlChannel> due;
        lock (Gate) (due, _waiting) = (_waiting, []);
        foreach (SqlChannel channel in due) channel.SendDeferred();
    }
}
