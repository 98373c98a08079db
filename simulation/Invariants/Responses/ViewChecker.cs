using DEngine.Protocol.KeyValue;
using DEngine.Simulation.Model;

namespace DEngine.Simulation.Invariants.Responses;

/// <summary>Checks that one slow reader gets exactly what the model has for its revision, or is correctly told that the revision is compacted (V1).</summary>
/// <param name="clientName">A description of the reader and what it reads, for error messages.</param>
/// <param name="revision">The revision that is being read.</param>
/// <param name="expected">
/// Everything that the reader should receive, in order. An entry of a range is represented as an event without a previous version.
/// </param>
internal sealed class ViewChecker(string clientName, long revision, IReadOnlyList<ModelEvent> expected)
{
    /// <summary>The number of items that the reader has received.</summary>
    public int Count { get; private set; }

    /// <summary>Checks the next items that the reader has received.</summary>
    /// <param name="items">The items, in order.</param>
    /// <param name="isLast">Whether the store has no further items.</param>
    public void OnPiece(IEnumerable<ModelEvent> items, bool isLast)
    {
        foreach (ModelEvent item in items)
        {
            if (item != expected.ElementAtOrDefault(Count))
                throw Violation($"gets {item}; the model has {expected.ElementAtOrDefault(Count)?.ToString() ?? "the end"}");
            Count++;
        }

        if (isLast && Count < expected.Count) throw Violation($"reaches the end, but lacks {expected[Count]}");
    }

    /// <summary>Checks the rejection that a reader has received in place of its next items.</summary>
    /// <param name="status">The reason that the reader was given.</param>
    /// <param name="wasRevoked">Whether the node has revoked a read view of this reader.</param>
    /// <param name="newest">The model at the node's applied index.</param>
    public void OnRejected(StoreStatus status, bool wasRevoked, ModelState newest)
    {
        if (status != StoreStatus.Compacted || newest.StatusOf(revision) != status)
            throw Violation($"gets {status}; history begins at revision {newest.CompactRevision}");
        if (!wasRevoked) throw Violation("is cut off by a compaction, although its view was not revoked");
    }

    /// <summary>Checks an error that the reader has received in place of a value.</summary>
    /// <param name="error">The error message.</param>
    /// <param name="hasMetFault">Whether the page that the reader last read is corrupted, or the disk failed that read.</param>
    public void OnFailed(string error, bool hasMetFault)
    {
        if (!hasMetFault) throw Violation($"cannot read a value, although no fault has affected its page: {error}");
    }

    private ViolationException Violation(string what) => new($"VIEW {clientName} at revision {revision} {what}");
}
