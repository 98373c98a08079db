using System.Buffers;
using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Quotas;

namespace DEngine.Simulation.Model;

/// <content>Models feature level 0.2: history, transactions and leases. The only engine code that it uses is the encoding of commands and replies.</content>
internal sealed partial class StoreModel
{
    /// <summary>The most time, in milliseconds, that counts against leases between two commands.</summary>
    private const long ClockStepMsMax = 3000;

    /// <summary>An entry expires no further lease once it has removed this many leases and keys.</summary>
    private const int ExpiriesMax = 200;

    private readonly List<ModelState> _past = [];
    private (long Term, long TimeMs) _stamp, _counted;
    private byte[] _engineReply = [];
    private FeatureLevel _level;

    /// <summary>The step limits of the run.</summary>
    public StepLimits Limits { get; init; }

    /// <summary>Starts processing the next entry, which may be of any kind.</summary>
    /// <param name="entry">The entry.</param>
    /// <param name="reply">The engine's reply, from which the model takes only the IDs of new leases.</param>
    public void Begin(in Entry entry, ReadOnlySpan<byte> reply)
    {
        _past.Add(State);
        if (entry.Stamp.Level > _level) _level = entry.Stamp.Level;
        (_stamp, _engineReply) = ((entry.Term, Math.Max(_stamp.TimeMs, (long)entry.Stamp.Time.TotalMilliseconds)), reply.ToArray());
        State = State with { Index = entry.Index, Events = [], Expired = [], Responses = [] };
        if (!State.HasHistory && entry.Stamp.Level >= FeatureLevel.Second) State = State with { Revision = entry.Index, CompactRevision = entry.Index };
    }

    /// <summary>Advances the lease clock. Only the time between two commands of the same leader counts against leases.</summary>
    private void CountTime()
    {
        if (_stamp.Term == _counted.Term) State = State with { ClockMs = State.ClockMs + Math.Min(_stamp.TimeMs - _counted.TimeMs, ClockStepMsMax) };
        _counted = _stamp;
    }

    private static byte[] BytesOf(StoreReply reply)
    {
        var bytes = new ArrayBufferWriter<byte>();
        reply.Write(new FieldWriter(bytes));
        return bytes.WrittenSpan.ToArray();
    }

    private byte[] Apply(StoreCommand command) => BytesOf(Execute(command));

    private byte[] Apply(Quota change)
    {
        int before = State.Limits.Count;
        State = State.Change(change);
        return BytesOf(Done() with { Succeeded = change.HasLimit || State.Limits.Count < before });
    }

    private StoreReply Execute(StoreCommand command)
    {
        switch (command)
        {
            case StoreCommand.Transact transact:
                var run = new TxnModel(State, _past[^1], revision => _past[(int)revision], NewLease);
                bool succeeded = run.Run(transact.Transaction);
                if (run.Rejection is { } rejection) return Rejected(rejection.Status, rejection.Detail);
                State = run.State with { Responses = run.Responses };
                return Done([.. run.Numbers]) with { Succeeded = succeeded };
            case StoreCommand.Grant grant:
                if (State.Leases.ContainsKey(grant.Id)) return Rejected(StoreStatus.LeaseExists, grant.Id);
                long id = grant.Id == 0 ? NewLease(0) : grant.Id;
                State = State.Grant(id, grant.TimeToLiveMs, isImplicit: false, _level >= FeatureLevel.Fifth ? Access.Caller ?? "" : "");
                return Done(id);
            case StoreCommand.Renew renew:
                State = renew.Ids.Aggregate(State, (state, lease) => state.Renew(lease));
                return Done([.. renew.Ids.Select(lease => State.Leases.GetValueOrDefault(lease)?.TimeToLiveMs ?? 0)]);
            case StoreCommand.Revoke revoke:
                if (!State.Leases.ContainsKey(revoke.Id)) return Rejected(StoreStatus.LeaseNotFound, revoke.Id);
                State = State.End(revoke.Id);
                return Done(State.Events.Count);
            case StoreCommand.Compact compact:
                long oldest = State.CompactRevision;
                if (compact.Revision < oldest) return Rejected(StoreStatus.Compacted, oldest);
                if (compact.Revision >= State.Index) return Rejected(StoreStatus.FutureRevision, State.Index - 1);
                CompactTo(compact.Revision);
                return Done(State.CompactRevision) with { Succeeded = State.CompactRevision > oldest };
            default:
                var maintain = (StoreCommand.Maintain)command;
                CompactTo(maintain.CompactRevision);
                State = State with { QuotaBytes = maintain.QuotaBytes };
                EndExpiredLeases();
                return Done();
        }
    }

    /// <summary>Ends the expired leases, earliest first and each with all its keys, until the entry reaches its limit.</summary>
    private void EndExpiredLeases()
    {
        List<ModelLease> ended = [];
        foreach (ModelLease lease in State.Leases.Values.Where(lease => lease.DeadlineMs < State.ClockMs).OrderBy(lease => (lease.DeadlineMs, lease.Id)))
        {
            if (ended.Count + State.Events.Count >= Limits.Of(StepLimit.Expiries, ExpiriesMax)) break;
            ended.Add(lease);
            State = State.End(lease.Id);
        }

        State = State with { Expired = [.. ended] };
    }

    private void CompactTo(long revision) => State = State with { CompactRevision = Math.Max(State.CompactRevision, Math.Min(revision, State.Revision)) };

    /// <summary>
    /// Returns the lease ID that the engine chose at a step, or -1 if it is invalid. The engine may choose any positive ID that no lease has.
    /// </summary>
    private long NewLease(int step) =>
        StoreReply.TryRead(_engineReply) is { Status: StoreStatus.Ok } reply && reply.Numbers.ElementAtOrDefault(
            step) is > 0 and var id && !State.Leases.ContainsKey(id) ? id : -1;

    /// <summary>Ends each implicit lease, which was created for a key, once no key is attached to it.</summary>
    private void EndUnusedLeases()
    {
        foreach (ModelLease lease in State.Leases.Values.Where(lease => lease.IsImplicit && State.KeysOf(lease.Id).Length == 0)) State = State.End(lease.Id);
    }

    private StoreReply Done(params long[] numbers) => new(StoreStatus.Ok, Succeeded: true, State.Index, State.Revision, numbers);

    private StoreReply Rejected(StoreStatus status, long detail) => new(status, Succeeded: false, State.Index, State.Revision, [detail]);
}
