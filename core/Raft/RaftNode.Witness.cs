using DEngine.Core.Replication;
using DEngine.Core.Witnesses;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Raft;

/// <summary>Witnesses: members that keep the positions of entries and not their data (thesis §11.7.2). The other voters are called servers here.</summary>
public sealed partial class RaftNode
{
    private readonly WitnessFeed _witnessFeed = new();

    /// <summary>This node never leads and serves nothing: the members say that it is a witness, or its directory lacks data, whatever they say (W1).</summary>
    public bool IsWitness => LacksData || Membership.IsWitness(Id);

    /// <summary>This node leads, and a witness counts in place of a server that is down or behind.</summary>
    public bool ReliesOnWitness => IsLeader && _witnessFeed.IsReliedOn;

    /// <summary>An entry or a snapshot without data is in this directory, or has been in this life.</summary>
    internal bool LacksData { get; set; }

    /// <summary>A peer's word alone makes no witness: it may be meant for a node that had this number before.</summary>
    private bool MayLackData => LacksData || Listed.IsWitness(Id) || (Membership.IsWitness(Id) && IsKnownAs(Id, Identity));

    /// <summary>Highest index that a voter with data holds durably.</summary>
    private long HeldByServer
    {
        get
        {
            long held = DurableIndex;
            foreach (PeerProgress peer in Peers)
            {
                if (!peer.IsWitness && Membership.IsVoter(peer.Id)) held = Math.Max(held, peer.CountedMatch);
            }

            return held;
        }
    }

    /// <summary>Whether entries without data have come to a node that is to keep its data.</summary>
    internal bool RefusesOmitted(NodeId from, ReadOnlySpan<Entry> entries)
    {
        foreach (ref readonly Entry entry in entries)
        {
            if (entry.Kind == EntryKind.Omitted) return RefusesOmitted(from);
        }

        return false;
    }

    private bool RefusesOmitted(NodeId from)
    {
        if (MayLackData) return false;
        Effects.Events.Add(new WitnessEvent(WitnessStage.NotAgreed, from));
        return true;
    }

    private long LastToSend(PeerProgress peer) => peer.IsWitness ? _witnessFeed.Limit(CommitIndex, HeldByServer) : Log.LastIndex;

    private void FeedWitnesses()
    {
        bool wasReliedOn = ReliesOnWitness;
        _witnessFeed.OnHeartbeat(HeldByServer, Membership.HasWitness ? _progress.MatchedByServers(Membership, DurableIndex) : Log.LastIndex);
        if (ReliesOnWitness || wasReliedOn) Effects.Events.Add(new WitnessEvent(ReliesOnWitness ? WitnessStage.ReliedOn : WitnessStage.Relieved));
    }

    private void BeginTransfer(PeerProgress peer)
    {
        ReadOnlyMemory<byte> bytes = default;
        peer.BeginTransfer(peer.IsWitness ? WitnessSnapshot.Write(Committed, MembershipAt(CommitIndex), out bytes) : Snapshot, bytes);
    }
}
