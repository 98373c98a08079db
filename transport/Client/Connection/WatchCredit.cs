using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;

namespace DEngine.Connection;

/// <summary>
/// Implements the client's side of flow control for a watch. The window limits the weight (roughly the bytes) of the batches that the node may
/// send ahead of the reader, and the client grants credit for more as the reader takes batches. A node sends at most one window per round trip,
/// so the window grows fourfold whenever the reader has consumed all of it within a second. A stalled reader leaves a full window in this
/// process's memory, so a client's watches share a limit on that growth. Use it only on the reader's thread.
/// </summary>
internal sealed class WatchCredit(WatchCredit.Pool pool)
{
    private static readonly TimeSpan FastReadThreshold = TimeSpan.FromSeconds(1);

    private int _window = WatchWindow.Weight;
    private int _unsentCredit;
    private (TimeSpan BeganAt, int Taken) _currentWindow;

    /// <summary>
    /// Opens the whole window for a watch that begins in the past, which would otherwise need two round trips to grow it. Such a watch may have little to
    /// read, so it leaves half of the pool to readers that have shown their need.
    /// </summary>
    /// <returns>The credit to send with the request, or 0 if there is none.</returns>
    public int OpenForHistory()
    {
        if (!pool.TryTake(WatchWindow.WeightMax - _window, reserve: Pool.WeightMax / 2)) return 0;
        (int credit, _window) = (WatchWindow.WeightMax - _window, WatchWindow.WeightMax);
        return credit;
    }

    /// <summary>Records that the reader has taken a batch.</summary>
    /// <returns>
    /// The credit to send now, or 0 if none is to be sent yet. Credit is returned once it reaches half of the initial window, so the node never waits for a
    /// nearby reader that keeps up.
    /// </returns>
    public int OnTaken(int weight, TimeSpan now)
    {
        _currentWindow = (_currentWindow.Taken == 0 ? now : _currentWindow.BeganAt, _currentWindow.Taken + weight);
        _unsentCredit += weight;
        if (_currentWindow.Taken >= _window)
        {
            if (now - _currentWindow.BeganAt < FastReadThreshold) _unsentCredit += Widen();
            _currentWindow = default;
        }

        if (_unsentCredit < WatchWindow.Weight / 2) return 0;
        (int credit, _unsentCredit) = (_unsentCredit, 0);
        return credit;
    }

    /// <summary>Returns the window's growth to the pool. The reader has left the stream, so none of its batches are in memory any more.</summary>
    public void End() => pool.Return(_window - WatchWindow.Weight);

    /// <returns>The weight by which the window grew.</returns>
    private int Widen()
    {
        int added = 3 * _window;
        if (_window + added > WatchWindow.WeightMax || !pool.TryTake(added)) return 0;
        _window += added;
        return added;
    }

    /// <summary>The budget by which the windows of one client may exceed their initial size. Thread-safe.</summary>
    internal sealed class Pool
    {
        public const int WeightMax = 16 << 20;

        private int _left = WeightMax;

        public bool TryTake(int weight, int reserve = 0)
        {
            if (Interlocked.Add(ref _left, -weight) >= reserve) return true;
            Return(weight);
            return false;
        }

        public void Return(int weight)
        {
            int left = Interlocked.Add(ref _left, weight);
            Invariant.Holds(left <= WeightMax, "a watch returns no more credit than it has taken", left, weight);
        }
    }
}
