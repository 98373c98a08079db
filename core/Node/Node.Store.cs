using DEngine.Core.DiskSpace;
using DEngine.Core.Memory;
using DEngine.Core.Quotas;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.StateMachine.Times;
using DEngine.Protocol.Access;
using DEngine.Protocol.Client;
using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;

namespace DEngine.Core.Nodes;

/// <summary>The key-value store: see <see cref="StoreKeeper"/>.</summary>
public sealed partial class Node
{
    /// <summary>A pass applies no further entry after so much <see cref="StoreEngine.Work"/>, so that heartbeats are not late.</summary>
    private const int StoreWorkMax = 50_000;

    /// <summary>Null: the node has no key-value store.</summary>
    private readonly StoreKeeper? _storeKeeper;

    /// <summary>Null: the store has no pages.</summary>
    private readonly PageKeeper? _pages;

    /// <summary>Null: the node has no key-value store.</summary>
    private readonly ValueDonor? _donor;

    /// <summary>Null: the node has no key-value store.</summary>
    private readonly StoreUpkeep? _upkeep;

    private readonly QuotaKeeper _quotas;

    /// <inheritdoc cref="PageKeeper.IsWaiting"/>
    internal bool WaitsForValues => _pages is { IsWaiting: true };

    /// <summary>For its numbers; null: the store has no pages.</summary>
    internal IPagedStore? Pages => _pages?.Store;

    /// <summary>For its numbers; null: the node has no key-value store.</summary>
    internal StoreEngine? Store => _storeKeeper?.Engine;

    internal MemoryKeeper Memory { get; }

    internal TimelineKeeper Times => _applier.Times;

    /// <summary>Null: the node has no key-value store.</summary>
    internal ViewBudget? ViewBudget => _upkeep?.ViewBudget;

    /// <summary>
    /// New keys are refused, by a disk, the memory budget or the quota. The budget counts from 99%: data never takes all of it, because the write that would
    /// cross the limit is refused.
    /// </summary>
    internal bool RefusesKeys => DiskPressure != DiskPressure.None || Store is { IsAtQuota: true }
        || (Memory.RefusedFromBytes is > 0 and var limit && Memory.DataBytes >= limit - (limit / 100));

    /// <summary>The store or one of the application's state machines refuses new data.</summary>
    internal bool RefusesGrowth => RefusesKeys || Machines is { RefusesGrowth: true };

    /// <summary>Puts wait for the compaction, because its entries need room in the log too. The newest revision is never compacted.</summary>
    private bool IsHistoryInTheWay => Store?.Keys is { HistoryRevisions: > 1 } keys && keys.HistoryBytes / 2 > _freeSpace.HistoryBytesMax;

    /// <summary>Null: commands need not pass it, for a peer could give a value back, or none enters the log here.</summary>
    private ValueGate? LoneGate => _raft.IsLeader && !_stopping && _pages is { HasPeers: false } ? _pages.Gate : null;

    /// <summary>No entry in this leader's log will change a key.</summary>
    private bool IsStoreSettled => _proposals.Count == 0 && _storeKeeper!.HasCaughtUp(_applier.Applied);

    private GateVerdict JudgeValues(EntryKind kind, ReadOnlyMemory<byte> payload)
    {
        if (kind != EntryKind.Command || LoneGate is not { } gate) return default;
        Store!.Parser.Begin(payload);
        return gate.Judge(payload.Span, IsStoreSettled);
    }

    /// <summary>A command of a later feature level stays out of a log that older programs may read.</summary>
    private Refusal? RefusalByLevel(ReadOnlySpan<byte> payload)
    {
        FeatureLevel level = _raft.Membership.Level;
        if (level >= FeatureLevel.Fifth || _storeKeeper is null || !SessionEnvelope.TryRead(payload, out SessionEnvelope envelope)) return null;
        ReadOnlySpan<byte> command = envelope.Command;
        bool needsSecond = StoreCommand.IsIn(command) || AccessCommand.IsIn(command) || CallerMark.IsIn(command);
        _ = CallerMark.Take(ref command);
        if (StoreCommand.IsTransaction(command) && level >= FeatureLevel.Second && TxnRules.NeedsFifthLevel(Store!.Parser.Read(command)))
            return Refusal.NeedsLevel($"Transactions of more than {StoreLimits.OperationsMax} operations", FeatureLevel.Fifth);
        if (level >= FeatureLevel.Fourth) return null;
        return AccessCommand.IsOfService(command) ? Refusal.ServicePermissionsNeedUpgrade : needsSecond && level < FeatureLevel.Second ? Refusal.StoreNeedsUpgrade : null;
    }

    /// <summary>The entries that a leader writes by itself.</summary>
    private void MaintainStore(TimeSpan now)
    {
        bool mayPropose = !_stopping && !IsInDoubt && !_applier.LacksData;
        Logins.Tick(mayPropose && !_freeSpace.IsUnwritable(_now), now);
        _fullDisks.Tick(_freeSpace.IsOwnDiskFull(0), _freeSpace.IsUnwritable(_now), Memory.Budget, now);
        SharedLogins.Tick(now);
        Memory.Tick(IsOutgrown, now);
        if (Store is { } engine) _quotas.Tick(engine);
        _upkeep?.Tick(_freeSpace.IsOwnDiskFull(0), now);
        _pages?.Tick(now);
        _raft.StateBytes = Store?.Keys is { } keys ? keys.LiveBytes + keys.HistoryBytes : 0;
        _storeKeeper?.Tick(_applier.Applied, mayPropose, Memory.HistoryBytesMax, _freeSpace.HistoryBytesMax, now);
    }
}
