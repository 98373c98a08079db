using System.Buffers.Binary;
using System.IO.Hashing;
using DEngine.Engine;
using DEngine.Etcd.Rpc;
using DEngine.Etcd.Services.Keys;
using DEngine.Network.Access;
using DEngine.Protocol.Members;
using DEngine.Protocol.Primitives;
using DEngine.Server.Http;
using Grpc.Core;

namespace DEngine.Etcd.Services;

/// <summary>Implements etcd's Maintenance service.</summary>
internal sealed partial class MaintenanceService(EtcdNode node) : Maintenance.MaintenanceBase
{
    /// <summary>Reports the node's status. The store has no database file, so the reported size is that of its keys, values and history.</summary>
    public override async Task<StatusResponse> Status(StatusRequest request, ServerCallContext context)
    {
        EtcdCall call = node.Enter(context);
        EngineStatus status = await call.View.GetStatusAsync(context.CancellationToken).ConfigureAwait(false);
        KeyValueStoreStatus store = status.Store;
        StatusResponse response = new()
        {
            Header = call.Header(),
            Version = EtcdNode.Version,
            DbSize = store.LiveBytes + store.HistoryBytes,
            DbSizeInUse = store.LiveBytes + store.HistoryBytes,
            DbSizeQuota = store.QuotaBytes,
            Leader = status.LeaderId ?? 0,
            RaftIndex = (ulong)status.CommitIndex,
            RaftTerm = (ulong)status.Term,
            RaftAppliedIndex = (ulong)status.AppliedIndex,
            IsLearner = status.Members.Any(member => member.Id == status.NodeId && !member.IsVoter),
            Errors = { AlarmsOf(call.View).Select(alarm => $"memberID:{alarm.MemberID} alarm:{alarm.Alarm.ToString().ToUpperInvariant()}") },
        };
        if (status.LeaderId is null) response.Errors.Add(EtcdErrors.NoLeader().Status.Detail);
        return response;
    }

    /// <summary>Lists the alarms. An alarm reflects a condition of this node, and clears when its cause ends.</summary>
    public override Task<AlarmResponse> Alarm(AlarmRequest request, ServerCallContext context)
    {
        EtcdCall call = node.Enter(context);
        AlarmMember[] alarms = [.. AlarmsOf(call.View).Where(alarm => request.Alarm == AlarmType.None || request.Alarm == alarm.Alarm)];
        return request.Action switch
        {
            AlarmRequest.Types.AlarmAction.Get => Task.FromResult(new AlarmResponse { Header = call.Header(), Alarms = { alarms } }),
            AlarmRequest.Types.AlarmAction.Deactivate when alarms.Length == 0 => Task.FromResult(new AlarmResponse { Header = call.Header() }),
            AlarmRequest.Types.AlarmAction.Deactivate => throw EtcdErrors.Own(
                StatusCode.FailedPrecondition, "alarms cannot be disarmed: an alarm clears automatically when its cause is fixed; see /readyz on this node"),
            _ => throw EtcdErrors.Own(StatusCode.Unimplemented, "alarms cannot be activated by a client: an alarm reflects the condition of the node"),
        };
    }

    /// <summary>Defragments the store. etcd maintenance jobs call this on every member, so it also succeeds without a leader, and then does nothing.</summary>
    public override async Task<DefragmentResponse> Defragment(DefragmentRequest request, ServerCallContext context)
    {
        EtcdCall call = node.Enter(context);
        if (call.View.Leader is not null && !call.View.Metrics.IsWitness)
            _ = await Store.Defragmentation.RunAsync(call.Keys.Service, call.View, context.CancellationToken).ConfigureAwait(false);
        return new DefragmentResponse { Header = call.Header() };
    }

    public override async Task<HashResponse> Hash(HashRequest request, ServerCallContext context)
    {
        HashKVResponse hashed = await HashKV(new HashKVRequest(), context).ConfigureAwait(false);
        return new HashResponse { Header = hashed.Header, Hash = hashed.Hash };
    }

    /// <summary>Hashes this node's keys as they were at a revision. History is left out, so nodes agree however far each has compacted.</summary>
    public override async Task<HashKVResponse> HashKV(HashKVRequest request, ServerCallContext context)
    {
        EtcdCall call = node.Enter(context);
        KeyValueStoreStatus store = (await call.View.GetStatusAsync(context.CancellationToken).ConfigureAwait(false)).Store;
        long newest = call.RevisionOf(store.Revision), revision = request.Revision > 0 ? call.Jumps.ToStore(request.Revision) : newest;
        if (revision > newest) throw EtcdErrors.FutureRevision();
        Crc32 hash = new();
        RangeOptions options = new() { Revision = revision, Consistency = Consistency.Eventual };
        await foreach (KeyValueEntry entry in call.Client.ScanAllAsync(KeyRange.All, options, context.CancellationToken).ConfigureAwait(false))
            Add(hash, entry);
        return new HashKVResponse
        {
            Header = call.Header(Math.Max(1, newest)),

            // Clients treat 0 as no hash, but 0 is the CRC of an empty store. Any other value stays the same as in earlier releases.
            Hash = Math.Max(1, hash.GetCurrentHashAsUInt32()),
            CompactRevision = call.Jumps.TokenOf(store.CompactRevision),
            HashRevision = call.Jumps.TokenOf(revision),
        };
    }

    /// <summary>
    /// Streams a backup that contains every acknowledged write. Only if there is no leader does it send this node's local state instead, because etcd's
    /// recovery procedure for a lost quorum begins with this call.
    /// </summary>
    public override async Task Snapshot(SnapshotRequest request, IServerStreamWriter<SnapshotResponse> responseStream, ServerCallContext context)
    {
        EtcdCall call = node.Enter(context);
        using CancellationTokenSource ending = CancellationTokenSource.CreateLinkedTokenSource(context.CancellationToken, node.Stopping);
        await using SnapshotBlobs blobs = new(responseStream, call);
        Administrator? by = Callers.AdministratorOf(context.GetHttpContext());
        try
        {
            _ = await call.Backups.WriteSnapshotAsync(by, blobs, Consistency.Linearizable, ending.Token).ConfigureAwait(false);
        }
        catch (DEngineException rejection) when (rejection is NoLeaderException or NotReadyException && call.View.Leader is null && blobs.Length == 0)
        {
            long index = await call.Backups.WriteSnapshotAsync(by, blobs, Consistency.Eventual, ending.Token).ConfigureAwait(false);
            LogSnapshotWithoutLeader(node.Log, call.View.NodeId, index);
        }

        await blobs.WriteTrailerAsync(ending.Token).ConfigureAwait(false);
    }

    public override async Task<MoveLeaderResponse> MoveLeader(MoveLeaderRequest request, ServerCallContext context)
    {
        EtcdCall call = node.Enter(context);
        if (!call.View.IsLeader) throw EtcdErrors.Of(StatusCode.FailedPrecondition, "not leader");
        if (request.TargetID is 0 or > uint.MaxValue) throw ClusterService.BadTransferee();
        _ = await ClusterService.SubmitAsync(call, AdminRequest.Transfer(new NodeId((uint)request.TargetID)), context).ConfigureAwait(false);
        return new MoveLeaderResponse { Header = call.Header() };
    }

    public override Task<DowngradeResponse> Downgrade(DowngradeRequest request, ServerCallContext context)
    {
        _ = node.Enter(context);
        throw EtcdErrors.Own(StatusCode.Unimplemented,
            "the downgrade API is not supported: you can roll back to an earlier release until you run 'dengine upgrade'");
    }

    private static IEnumerable<AlarmMember> AlarmsOf(ClusterView view)
    {
        if (view.Metrics.RejectsKeys) yield return new AlarmMember { MemberID = view.NodeId, Alarm = AlarmType.Nospace };
        if (view.Metrics.DoubtIndex > 0) yield return new AlarmMember { MemberID = view.NodeId, Alarm = AlarmType.Corrupt };
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "node {Node} has no leader, so the etcd snapshot contains only its local state, up to entry {Index}. "
        + "Later writes may have been acknowledged. To include them, stop the node with the longest log and run 'dengine snapshot save --data-dir' on it")]
    private static partial void LogSnapshotWithoutLeader(ILogger logger, uint node, long index);

    private static void Add(Crc32 hash, in KeyValueEntry entry)
    {
        Span<byte> bytes = stackalloc byte[sizeof(long)];
        foreach (long number in (ReadOnlySpan<long>)[entry.Key.Length, entry.Value.Length, entry.CreateRevision, entry.Revision, entry.Version, entry.Lease])
        {
            BinaryPrimitives.WriteInt64LittleEndian(bytes, number);
            hash.Append(bytes);
        }

        hash.Append(entry.Key.Span);
        hash.Append(entry.Value.Span);
    }
}
