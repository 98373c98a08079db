using DEngine.Protocol.Primitives;

namespace DEngine.Core.Log;

// Term and vote are one record (D4).
/// <summary>
/// The state that a node must persist (Raft figure 2, "persistent state"): its current term and its vote in that term. Write both atomically, because a crash
/// must never leave a term without its vote, or a vote without its term.
/// </summary>
/// <param name="Term">The latest term that the node has seen, or 0 before the first election.</param>
/// <param name="VotedFor">The node that this node voted for in <paramref name="Term"/>, or <see cref="NodeId.None"/>.</param>
public readonly record struct HardState(long Term, NodeId VotedFor)
{
    /// <summary>Returns whether <paramref name="other"/> was written after this state: it has a later term, or it adds a vote in the same term.</summary>
    public bool IsOlderThan(HardState other) => Term < other.Term || (Term == other.Term && VotedFor.IsNone && !other.VotedFor.IsNone);

    /// <inheritdoc/>
    public override string ToString() => $"term {Term}, voted for {VotedFor}";
}
