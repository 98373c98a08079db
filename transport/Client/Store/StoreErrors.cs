using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Store;

/// <summary>What the store's refusals say to a caller.</summary>
internal static class StoreErrors
{
    public static DEngineException Of(StoreStatus status, long detail) => status switch
    {
        StoreStatus.LeaseNotFound => new LeaseNotFoundException(detail),
        StoreStatus.LeaseExists => new InvalidRequestException($"There is a lease {detail} already. Leave the id out, and the store chooses one.", ErrorCodes.LeaseExists),
        StoreStatus.KeyNotFound => new InvalidRequestException("A put was to keep the value or the lease of a key that does not exist. Nothing was written.", ErrorCodes.KeyNotFound),
        StoreStatus.Compacted => new RevisionCompactedException(detail),
        StoreStatus.FutureRevision => new InvalidRequestException($"The revision lies in the future: the store is at {detail}.", ErrorCodes.FutureRevision),
        StoreStatus.QuotaExceeded => QuotaExceeded(),
        StoreStatus.TooManyKeys => new InvalidRequestException(
            $"Nothing was done: one request may compare and delete {StoreLimits.KeysPerRevisionMax} keys, and compare or keep {StoreLimits.StoredBytesMax >> 20} MiB "
            + $"of values; one lease may have {StoreLimits.KeysPerRevisionMax} keys. Use more leases, or delete in pieces: read some keys with a limit, "
            + "and delete up to the last. DeleteAllAsync and 'dengine delete --prefix --in-pieces' do that.",
            ErrorCodes.TooLarge),
        StoreStatus.TooManyLeases => new OverloadedException($"The store has {StoreLimits.LeasesMax} leases, and grants no more until some have ended."),
        StoreStatus.UpgradeRequired => UpgradeRequired(),
        _ => throw new InvariantViolationException($"{status} is no refusal"),
    };

    public static StorageFullException QuotaExceeded() =>
        new("Nothing was written: the store's keys and values would exceed store.max_bytes. Delete keys, or raise that setting on every node.");

    public static InvalidRequestException HistoryChanged() => new(
        "The watch cannot go on: the cluster is a new one, has been restored or has accepted a loss, so changes that were delivered may be gone, and their revisions used again. "
        + "Read the present state, and watch from its revision.",
        ErrorCodes.HistoryChanged);

    public static DEngineException TimesNeedUpgrade() => Refusal.NeedsLevel("The times of revisions", FeatureLevel.Fourth).ToException();

    public static DEngineException UpgradeRequired() => Refusal.StoreNeedsUpgrade.ToException();
}
