using DEngine.Core.Members;
using DEngine.Core.Output;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Raft;

/// <summary>
/// A peer's word is a claim (M2): where this node knows enough to tell that no correct node says it, it is not believed, and told, and nothing else comes of
/// it. What a leader gives in a term it does not change in that term, and what a peer answers was asked.
/// </summary>
public sealed partial class RaftNode
{
    /// <summary>A peer has said what no correct node says.</summary>
    public void Refuse(NodeId from, ImpossibleWord word, long said, long known) => Effects.Events.Add(new RefusedWord(from, word, said, known));

    /// <summary>Whether one of the entries is of a newer level, or names the members in an unreadable form: this node could not go on behind it.</summary>
    public bool RefusesMembers(NodeId from, ReadOnlySpan<Entry> entries)
    {
        foreach (ref readonly Entry entry in entries)
        {
            if (RefusesLevel(entry.Stamp.Level)) return true;
            if (entry.Kind != EntryKind.Membership || MembershipFormat.TryRead(entry.Payload.Span) is not null) continue;
            Refuse(from, ImpossibleWord.UnreadableMembers, entry.Index, 0);
            return true;
        }

        return false;
    }

    /// <summary>Whether a term that a peer claims to lead is led by another (E1).</summary>
    private bool RefusesLeader(NodeId from, long term)
    {
        if (term != Term || Leader.IsNone || Leader == from) return false;
        Refuse(from, ImpossibleWord.SecondLeader, term, Leader.Value);
        return true;
    }

    /// <summary>Whether a leader changes what it has given: up to <see cref="AgreedIndex"/> its log is known, and it only grows.</summary>
    private bool RefusesChange(NodeId from, LogPosition previous, ReadOnlySpan<Entry> entries)
    {
        if (RefusesChange(from, previous)) return true;
        foreach (ref readonly Entry entry in entries)
        {
            if (entry.Index > AgreedIndex) break;
            if (RefusesChange(from, entry.Position)) return true;
        }

        return false;
    }

    private bool RefusesChange(NodeId from, LogPosition position)
    {
        bool isChanged = position.Index <= AgreedIndex && Log.TryTermAt(position.Index, out long term) && term != position.Term;
        if (isChanged) Refuse(from, ImpossibleWord.ChangedEntry, position.Index, AgreedIndex);
        return isChanged;
    }

    /// <summary>Whether a follower confirms a round that has not been started.</summary>
    private bool RefusesRound(NodeId from, long round)
    {
        if (round <= Round) return false;
        Refuse(from, ImpossibleWord.UnstartedRound, round, Round);
        return true;
    }

    /// <summary>Whether a follower speaks of an entry that only this leader could have made, or sent, and has not.</summary>
    private bool RefusesEntry(NodeId from, long index, bool isOfThisTerm)
    {
        if (!isOfThisTerm || index <= Log.LastIndex) return false;
        Refuse(from, ImpossibleWord.UnmadeEntry, index, Log.LastIndex);
        return true;
    }

    /// <summary>Whether an answer comes from another node than the one that was asked.</summary>
    internal bool RefusesAnswer(NodeId from, NodeId asked)
    {
        if (from == asked) return false;
        Refuse(from, ImpossibleWord.StolenAnswer, from.Value, asked.Value);
        return true;
    }
}
