using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Invariants.Conduct;

/// <summary>
/// A leader sends a peer at once what it lacks, and nothing twice without a cause: each repetition is paid for by a refusal, a report of the peer or a
/// heartbeat interval of silence. That bounds the bytes for a lagging peer by what the network has lost.
/// </summary>
internal sealed class TrafficChecker(RaftNode raft, RaftOptions options, PeerViews peers)
{
    public void OnAppend(NodeId target, in AppendRequest append, TimeSpan now)
    {
        if (peers.Find(target) is not { } peer) return;
        long previous = append.Previous.Index;
        if (append.EntryCount > 0 && previous < peer.Acknowledged && !peer.IsDoubtful)
            throw Dear($"sends {target} entry {previous + 1}, which has acknowledged {peer.Acknowledged}");
        if (peer is { MayRewind: false, Sent: { } sent })
        {
            bool isRetry = peer.WasProbed && now - sent.At >= options.HeartbeatInterval;
            if (!isRetry && (peer.WasProbed || previous < sent.Index))
                throw Dear($"has sent {target} entries up to {sent.Index}, and sends what follows {previous} without a refusal or an answer");
        }

        peer.Sent = (previous + append.EntryCount, now);
        peer.IsSentInPass = true;
        peer.CommitSent = Math.Max(peer.CommitSent, Math.Min(append.CommitIndex, previous + append.EntryCount));
    }

    public void OnHeartbeat(NodeId target, in Heartbeat beat, TimeSpan now)
    {
        if (beat.Term != raft.Term || peers.Find(target) is not { } peer) return;
        if (beat.Round != 0) peer.BeatAt = now;
        else if (beat.CommitIndex <= peer.CommitSent && !peer.IsDoubtful && !peer.MayRewind) throw Dear($"tells {target} again that {beat.CommitIndex} is committed");
        peer.CommitSent = Math.Max(peer.CommitSent, beat.CommitIndex);
    }

    /// <param name="heard">A refusal of entries.</param>
    /// <param name="told">What the leader says of it.</param>
    /// <param name="wasInStep">The leader had no reason to go back before.</param>
    public void OnRejected(in Heard heard, AppendRetried? told, bool wasInStep)
    {
        if (peers.Find(heard.From) is not { } peer || heard.Term != raft.Term) return;
        long refused = heard.As<AppendRejected>().PreviousIndex;
        bool isNews = !peer.IsDoubtful && refused > peer.Acknowledged && refused <= raft.Log.LastIndex && peer.Progress.State == ReplicationState.Replicate;
        if (isNews) throw Slow($"hears that {heard.From} lacks entry {refused}, and does not go back");
        bool hasGoneBack = wasInStep && !peer.WasProbed && !peer.IsDoubtful && peer.Progress.State == ReplicationState.Probe;
        if (told is null ? hasGoneBack : told != new AppendRetried(heard.From, refused, peer.Progress.Next))
            throw new ViolationException($"TOLD {raft.Id} goes back to {peer.Progress.Next} because {heard.From} lacks entry {refused}, and tells '{told}'");
    }

    /// <summary>A leader asks its disk for a part of a snapshot, to send it.</summary>
    public void OnSnapshotRead(SnapshotRequest.Read read)
    {
        if (read.Term != raft.Term || peers.Find(read.Peer) is not { } peer) return;
        if (!peer.IsDoubtful && peer.Acknowledged > 0 && peer.Acknowledged >= raft.Log.Base.Index)
            throw Dear($"sends {read.Peer} a snapshot, although its log goes on from entry {peer.Acknowledged}, which that has acknowledged");
        if (read.Snapshot != peer.Snapshot)
        {
            bool wasOfUse = !peer.Snapshot.IsNone && peer.Snapshot.Last.Index >= raft.Log.Base.Index;
            if (wasOfUse && !peer.MayChangeSnapshot && !peer.IsDoubtful) throw Dear($"gives up {peer.Snapshot} for {read.Peer}, although its log goes on from there");
            (peer.Snapshot, peer.SnapshotSent, peer.SnapshotReported, peer.MayChangeSnapshot) = (read.Snapshot, -1, 0, false);
            peer.SnapshotReports.Clear();
        }

        if (read.Length == 0) return;
        bool goesOn = read.Offset == peer.SnapshotSent || peer.SnapshotReports.Remove(read.Offset);
        if (!goesOn || (read.Offset < peer.SnapshotReported && !peer.IsDoubtful))
            throw Dear($"sends {read.Peer} a snapshot from byte {read.Offset}; it has sent up to {peer.SnapshotSent}, and that has reported {peer.SnapshotReported}");
        peer.SnapshotSent = read.Offset + read.Length;
    }

    /// <summary>A part of a snapshot could not be read.</summary>
    public void OnSnapshotGone(SnapshotRequest.Read read)
    {
        if (peers.Find(read.Peer) is { } peer) peer.MayChangeSnapshot = true;
    }

    /// <summary>A leader's pass is over.</summary>
    public void OnPass(TimeSpan now)
    {
        foreach (PeerView peer in peers.All)
        {
            PeerProgress account = peer.Progress;
            if (raft.NextDeadline - peer.BeatAt > options.HeartbeatInterval || now - peer.BeatAt > options.HeartbeatInterval)
                throw Slow($"leaves {account.Id} without a heartbeat for longer than the interval");
            peer.WasProbed = account.State != ReplicationState.Replicate;

            // What has left in this pass may have been decided before the refusal, and a witness may get its entries again only later.
            if (peer is { MayRewind: true, WasProbed: false, Sent: { } sent }) peer.Sent = (Math.Min(sent.Index, account.Next - 1), sent.At);
            peer.MayRewind = (peer.MayRewind && !peer.IsSentInPass) || account.State == ReplicationState.Snapshot;
            peer.IsSentInPass = false;
            if (!peer.IsDoubtful) JudgeProgress(peer);
        }
    }

    private void JudgeProgress(PeerView peer)
    {
        PeerProgress account = peer.Progress;
        if (account.Match < peer.Acknowledged || account.ConfirmedRound < peer.Confirmed)
            throw Slow($"does not count that {account.Id} has acknowledged entry {peer.Acknowledged} and round {peer.Confirmed}");
        if (peer.CommitSent < Math.Min(raft.CommitIndex, peer.Acknowledged)) throw Slow($"does not tell {account.Id} that {raft.CommitIndex} is committed");

        // What was proposed while clients were answered leaves in the next pass, which follows at once.
        bool isFull = account.Inflight.Count >= options.InflightMessagesMax || account.Inflight.Bytes >= options.InflightBytesMax;
        if (peer.WasProbed || account.IsWitness || isFull || !raft.Effects.Persist.IsEmpty) return;
        if (Math.Max(peer.Sent?.Index ?? 0, peer.Acknowledged) < raft.Log.LastIndex) throw Slow($"keeps entry {raft.Log.LastIndex} back from {account.Id}");
    }

    private ViolationException Dear(string what) => new($"COST {raft.Id} {what}");

    private ViolationException Slow(string what) => new($"WAIT {raft.Id} {what}");
}
