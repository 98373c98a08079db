using System.Globalization;
using DEngine.Engine;

namespace DEngine.Sqlite;

/// <summary>Limits the memory of the callers that wait for one kind of operation on one database. It only counts them. Thread-safe.</summary>
/// <remarks>
/// All queues of the process share half of the heap limit, and each may use as much of that budget as it leaves free. The first queue that stalls gets half
/// of it, and the second a quarter. So the total is bounded, and a queue that does not stall always has capacity.
/// </remarks>
/// <param name="operations">What the callers wait for, in the plural.</param>
internal sealed class CallerQueue(string operations)
{
    /// <summary>The estimate for a caller of ADO.NET, which may have a context of EF Core and a scope.</summary>
    public const int ConnectionBytes = 64 << 10;

    /// <summary>The estimate for a caller of <c>SendAsync</c> or <c>QueryAsync</c>, which holds only tasks.</summary>
    public const int TypedBytes = 4 << 10;

    /// <summary>A caller holds its command as JSON, and its values as objects whose text is in UTF-16.</summary>
    private const int BytesPerCommandByte = 3;

    private static readonly Lock BudgetLock = new();
    private static long _freeBytes = MemoryPlan.HeapBytes / 2;

    private long _bytes;
    private int _callers;

    public static long BytesOf(byte[] command) => (long)command.Length * BytesPerCommandByte;

    /// <summary>Counts a caller until the result is disposed of. A caller that is alone in the queue is always accepted.</summary>
    /// <exception cref="OverloadedException">The queue is full.</exception>
    public Admission Enter(long bytes)
    {
        int waiting;
        lock (BudgetLock)
        {
            waiting = _callers;
            if (waiting == 0 || _bytes + bytes <= _freeBytes - bytes) return EnterAlways(bytes);
        }

        throw new OverloadedException(string.Create(
            CultureInfo.InvariantCulture,
            $"Too many {operations} are waiting for the database. The heap limit of this process allows no more than the current {waiting}. Nothing was "
            + $"written. Retry later, limit the concurrency, for example with Parallel.ForEachAsync, or look for a long write or transaction."));
    }

    /// <summary>Counts a caller for which others may be waiting, even if the queue is full.</summary>
    public Admission EnterAlways(long bytes)
    {
        Add(callers: 1, bytes);
        return new Admission(this, bytes);
    }

    private void Add(int callers, long bytes)
    {
        lock (BudgetLock) (_callers, _bytes, _freeBytes) = (_callers + callers, _bytes + bytes, _freeBytes - bytes);
    }

    /// <summary>A caller's place in a queue. Dispose of it exactly once.</summary>
    internal readonly struct Admission(CallerQueue queue, long bytes) : IDisposable
    {
        public void Dispose() => queue.Add(callers: -1, -bytes);
    }
}
