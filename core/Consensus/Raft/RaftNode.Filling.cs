using System.Runtime.InteropServices;
using DEngine.Core.Recovery;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Raft;

/// <summary>Log repair: a gap that corruption has left in the log is filled with entries from peers (Y5).</summary>
internal sealed partial class RaftNode
{
    /// <summary>
    /// Restores the entries that corruption has destroyed. The log is then complete again, so the recovery ends. As always, later votes and acknowledgments
    /// wait until the log is durable.
    /// </summary>
    /// <param name="fills">
    /// The missing entries, in index order. The log must have the entry that precedes them, and <paramref name="behind"/> must immediately follow
    /// them.
    /// </param>
    /// <param name="behind">The entries after the gap, with which the log ended before it was corrupted.</param>
    /// <param name="now">The time at which the missing entries were all known.</param>
    /// <returns>False if the entries no longer apply, for example because the log has changed in the meantime. Nothing is modified then.</returns>
    public bool TryFill(IReadOnlyList<Entry> fills, IReadOnlyList<Entry> behind, TimeSpan now)
    {
        _state.AdvanceTo(now);
        if (Recovery != RecoveryReason.Damaged || _recovery.IsLossAccepted || fills.Count == 0) return false;
        long first = fills[0].Index;
        if (first < Log.FirstIndex || first > Log.LastIndex + 1) return false;

        // Entries that the log already has stay as they are, and a snapshot may cover them by now. Committed entries are never replaced, and neither are
        // entries that this term's leader has matched, because it relies on them.
        List<Entry> all = [.. fills, .. behind];
        int known = all.FindIndex(entry => !Log.Contains(entry.Position)) is >= 0 and var missing ? missing : all.Count;
        long kept = Math.Max(CommitIndex, AgreedIndex);
        if (known < all.Count && all[known].Index <= kept) return false;

        // Any other entries at these indexes are stale: the lost entries had overwritten them.
        if (known < all.Count && all[known].Index <= Log.LastIndex)
        {
            Log.TruncateFrom(all[known].Index);
            Tickets.Truncate(all[known].Index - 1);
            if (_state.Memberships.TruncateFrom(all[known].Index)) OnMembershipChanged();
        }

        Effects.Persist.Fills.AddRange(fills);
        foreach (Entry entry in all[known..])
        {
            Log.Append(entry);
            OnAppended(entry);
        }

        Effects.Persist.FilledThrough = Log.LastIndex;
        EndRecovery(RecoveryStage.Filled);
        return true;
    }

    /// <summary>
    /// Restores as many entries as are known of a corrupted log that may also have lost its end. This node keeps recovering, so no other node relies on these
    /// entries, and a leader may overwrite them like any uncommitted suffix.
    /// </summary>
    /// <param name="entries">The entries, in index order. The entry before the first is in the log.</param>
    /// <param name="now">The time at which the entries were known.</param>
    public void TryExtend(List<Entry> entries, TimeSpan now)
    {
        _state.AdvanceTo(now);
        if (MayExtend(entries)) AppendMissing(CollectionsMarshal.AsSpan(entries));
    }

    /// <summary>Whether <see cref="TryExtend"/> would append these entries.</summary>
    internal bool MayExtend(List<Entry> entries)
    {
        if (Recovery != RecoveryReason.Damaged || _recovery.IsLossAccepted || !Leader.IsNone) return false;

        // Entries of an older term may be ones that a leader has since overwritten with committed entries. After a restart, this node no longer knows that.
        if (entries[^1].Position <= Log.Last) return false;
        long first = entries[0].Index;
        int missing = entries.FindIndex(entry => !Log.Contains(entry.Position));
        return missing >= 0 && first >= Log.FirstIndex && first <= Log.LastIndex + 1 && entries[missing].Index > Math.Max(CommitIndex, AgreedIndex);
    }

    /// <summary>Whether an operator's accept-loss command would succeed now.</summary>
    internal bool WouldAcceptLoss(ReadOnlySpan<NodeId> givenUp)
    {
        if (!IsRecovering) return false;
        AddOwnReport();
        return _reports.FindGivenUp(Membership, givenUp).Node.IsNone;
    }
}
