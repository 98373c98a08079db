namespace DEngine.Sqlite;

/// <summary>Keeps the exceptions of the latest failed commands on this node, because replies carry only codes. Thread-safe.</summary>
internal sealed class RecentFailures
{
    private const int Capacity = 256;

    private readonly Queue<(long Index, LocalFailure Failure)> _failures = [];

    public void Add(long index, LocalFailure failure)
    {
        lock (_failures)
        {
            if (_failures.Count == Capacity) _failures.Dequeue();
            _failures.Enqueue((index, failure));
        }
    }

    public LocalFailure? Find(long index)
    {
        lock (_failures) return _failures.LastOrDefault(entry => entry.Index == index).Failure;
    }
}
