using DEngine.Core.Output;
using DEngine.Core.Persistence;
using DEngine.Core.Raft;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine.Durable;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Nodes.Machines;

/// <summary>
/// Serves the state of a running replica to peers on which that state machine has halted. Each peer requests it through a <see cref="StateTransfer"/>. The
/// replica first serializes its state as of one entry, and that copy is called the offer. It consists of numbered pieces, which are sent in smaller chunks.
/// </summary>
internal sealed class StateSource(Replica replica, RaftNode raft, MessageSender sender, ISnapshotPort port, NodeOptions options)
{
    /// <summary>Only a complete chunk shows the peer that the source is alive, so a chunk must be small enough to cross a slow link in time.</summary>
    private const int ChunkBytesMax = 128 << 10;

    /// <summary>For each peer, the piece that was last read for it from the offer's file.</summary>
    private readonly List<Loading> _loadings = [];
    private readonly TimeSpan _offerTime = 10 * options.Raft.ElectionTimeoutMax;
    private TimeSpan _offerEndsAt;

    /// <summary>Requests are ignored until this time, because the disk had no space for an offer. A peer that gets no response asks another member.</summary>
    private TimeSpan _silentUntil;

    public void Tick(TimeSpan now)
    {
        if (now >= _offerEndsAt) replica.DropOffer();
        if (replica.Offer is null) _loadings.Clear();
    }

    public void OnRequest(NodeId from, in StateRequest request, long appliedIndex, TimeSpan now)
    {
        if (!replica.MayOffer || !raft.Membership.IsMember(from) || now < _silentUntil) return;
        _offerEndsAt = now + _offerTime;
        if (replica.Offer is not { } offer || offer.Index < request.MinIndex)
        {
            if (!replica.IsOfferWanted && appliedIndex >= request.MinIndex) replica.RenewOffer();
            sender.Send(from, new StateChunk(replica.Name, LogPosition.Origin, 0, 0, 0, 0, 0, EndsPiece: false));
            return;
        }

        (int number, int offset) = request.Index == offer.Index ? (request.Piece, request.Offset) : (0, 0);
        byte[]? piece = number >= offer.Count ? [] : offer.HeldPiece(number) ?? LoadFor(from, request, offer, number);
        if (piece is null) return;
        ReadOnlySpan<byte> rest = offset <= piece.Length ? piece.AsSpan(offset) : [];
        ReadOnlySpan<byte> bytes = rest[..Math.Min(rest.Length, Math.Min(ChunkBytesMax, options.Snapshots.ChunkBytes))];
        AppliedEntry offered = replica.OfferedEntry;
        var chunk = new StateChunk(
            replica.Name, offered.Position, offer.Header.Replies, offer.Header.StateDigest ?? 0, offer.Count, number, offset, bytes.Length == rest.Length)
        {
            Stamp = EntryRules.Of(raft.StampOf(from).Incarnation.Level).HasDatabaseThreads ? (offered.Time, offered.Branch) : null,
        };
        sender.Send(from, chunk, new(bytes));
    }

    /// <summary>Called when the replica's job that writes an offer has failed.</summary>
    public void OnOfferFailed(Exception failure, TimeSpan now)
    {
        if (failure is DiskFullException) _silentUntil = now + _offerTime;
    }

    /// <summary>Responds to the request that was waiting for a piece, if the job was for this replica.</summary>
    public void OnLoaded(MachineJob.Load job, long appliedIndex, TimeSpan now)
    {
        if (_loadings.Find(loading => loading.Job == job) is not { } loaded) return;
        loaded.IsDone = true;
        if (job.Failure is null) OnRequest(loaded.Peer, loaded.Request, appliedIndex, now);
        else if (job.Image == replica.Offer) replica.DropOffer();
    }

    /// <returns>The piece, or null if a read is in progress. The request that started the read gets its response when the read completes.</returns>
    private byte[]? LoadFor(NodeId peer, in StateRequest request, CopiedImage offer, int number)
    {
        if (_loadings.Find(loading => loading.Peer == peer) is { } last)
        {
            if (!last.IsDone) return null;
            if (last.Job.Image == offer && last.Job.Number == number) return last.Job.Piece;
            _loadings.Remove(last);
        }

        _loadings.Add(new Loading(peer, request, new MachineJob.Load(offer, number)));
        port.Submit(new MachineJobRequest(_loadings[^1].Job));
        return null;
    }

    private sealed record Loading(NodeId Peer, StateRequest Request, MachineJob.Load Job)
    {
        public bool IsDone { get; set; }
    }
}
