using DEngine.Network.Limits;

namespace DEngine.RemoteSql;

/// <summary>Counts the memory of one remote SQL caller's requests and results, against its own limit and the node's budget. It is not thread-safe.</summary>
internal sealed class SqlMemory(ByteBudget budget) : IDisposable
{
    /// <summary>What a caller may use outside the budget, which is enough to stream ordinary rows whatever the other callers do.</summary>
    public const int FreeBytes = 256 << 10;

    private const int BytesMax = 64 << 20;

    private long _share, _ofRequest, _ofCursors;

    /// <summary>Counts bytes until the end of the current request.</summary>
    /// <exception cref="DEngineException">The caller's limit or the node's budget is exhausted.</exception>
    public void Add(long bytes)
    {
        if (_ofCursors + _ofRequest + bytes > BytesMax)
        {
            throw new InvalidRequestException(
                $"The results need more than {BytesMax >> 20} MiB of memory on the node, which is the limit for a remote connection. Send a large query as a "
                + "command of its own, outside a transaction, so that its rows are streamed.", ErrorCodes.TooLarge);
        }

        if (!TryAdd(bytes)) throw Exhausted();
    }

    public static OverloadedException Exhausted() =>
        new("The node's memory for large remote SQL requests and results is in use. The request had no effect. Retry it later, or make it smaller.");

    /// <summary>Counts bytes until the end of the current request, unless the node's budget is exhausted.</summary>
    public bool TryAdd(long bytes)
    {
        if (!TryHold(_ofCursors + _ofRequest + bytes)) return false;
        _ofRequest += bytes;
        return true;
    }

    /// <summary>Keeps counting what the request has added so far, until it is passed to <see cref="Release"/>.</summary>
    public long KeepForCursor()
    {
        (long kept, _ofRequest) = (_ofRequest, 0);
        _ofCursors += kept;
        return kept;
    }

    /// <summary>Stops counting a cursor's bytes at the end of the current request, whose response may contain them.</summary>
    public void Release(long kept) => (_ofCursors, _ofRequest) = (_ofCursors - kept, _ofRequest + kept);

    /// <summary>Ends a request, once its response has been sent.</summary>
    public void EndRequest()
    {
        _ofRequest = 0;
        _ = TryHold(_ofCursors);
    }

    public void Dispose() => budget.Release(ref _share);

    private bool TryHold(long bytes) => budget.TryHold(ref _share, Math.Max(0, bytes - FreeBytes));
}
