using DEngine.Protocol.KeyValue;
using DEngine.Simulation.Model;

namespace DEngine.Simulation.Invariants.Answers;

/// <summary>One slow reader gets exactly what the model has for its revision, or is told truly that the revision is compacted (V1).</summary>
/// <param name="who">The reader and what it reads, for people.</param>
/// <param name="revision">What the reader shows.</param>
/// <param name="expected">All that the reader is to get, in order. An entry of a range is an event without a previous version.</param>
internal sealed class ViewChecker(string who, long revision, IReadOnlyList<ModelEvent> expected)
{
    /// <summary>How many items the reader has got.</summary>
    public int Count { get; private set; }

    /// <summary>The reader has got its next items.</summary>
    /// <param name="items">In order.</param>
    /// <param name="isLast">The store has no further item.</param>
    public void OnPiece(IEnumerable<ModelEvent> items, bool isLast)
    {
        foreach (ModelEvent item in items)
        {
            if (item != expected.ElementAtOrDefault(Count)) throw Wrong($"gets {item}; the model has {expected.ElementAtOrDefault(Count)?.ToString() ?? "the end"}");
            Count++;
        }

        if (isLast && Count < expected.Count) throw Wrong($"comes to the end, and lacks {expected[Count]}");
    }

    /// <summary>The reader has been told that it cannot go on.</summary>
    /// <param name="status">The reason that it was given.</param>
    /// <param name="wasRevoked">The node has revoked a view of this reader.</param>
    /// <param name="newest">The model at the node's applied index.</param>
    public void OnRefused(StoreStatus status, bool wasRevoked, ModelState newest)
    {
        if (status != StoreStatus.Compacted || newest.StatusOf(revision) != status) throw Wrong($"is told {status}; history begins at revision {newest.CompactRevision}");
        if (!wasRevoked) throw Wrong("is cut off by a compaction, and its view was not revoked");
    }

    /// <summary>The reader has got an error in place of a value.</summary>
    /// <param name="error">What it was told.</param>
    /// <param name="hasMetFault">The page that it read last is damaged, or the disk has refused that read.</param>
    public void OnFailed(string error, bool hasMetFault)
    {
        if (!hasMetFault) throw Wrong($"cannot read a value, and no fault has struck its page: {error}");
    }

    private ViolationException Wrong(string what) => new($"VIEW {who} at revision {revision} {what}");
}
