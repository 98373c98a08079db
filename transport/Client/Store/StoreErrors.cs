using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Store;

/// <summary>Creates the exceptions for the store's rejections.</summary>
internal static class StoreErrors
{
    public static DEngineException Of(StoreStatus status, long detail) => status switch
    {
        StoreStatus.LeaseNotFound => new LeaseNotFoundException(detail),
        StoreStatus.LeaseExists => new InvalidRequestException(
            $"Lease {detail} already exists. Omit the ID to let the store choose one.", ErrorCodes.LeaseExists),
        StoreStatus.KeyNotFound => new InvalidRequestException(
            "The key was not found: a put that keeps the current value or lease requires an existing key. Nothing was written.", ErrorCodes.KeyNotFound),
        StoreStatus.Compacted => new RevisionCompactedException(detail),
        StoreStatus.FutureRevision => new InvalidRequestException(
            $"The requested revision is in the future: the store is at revision {detail}.", ErrorCodes.FutureRevision),
        StoreStatus.QuotaExceeded => QuotaExceeded(),
        StoreStatus.TooManyKeys => new InvalidRequestException(
            $"The request affects too many keys or bytes: one request can compare and delete at most {StoreLimits.KeysPerRevisionMax} keys. It can use "
            + $"at most {StoreLimits.StoredBytesMax >> 20} MiB of stored values, in comparisons and in puts that keep the current value. "
            + $"One lease can have at most {StoreLimits.KeysPerRevisionMax} keys. Nothing was done. "
            + "Use more leases, or delete in batches: read keys with a limit, and delete up to the last key returned. DeleteAllAsync and "
            + "'dengine delete --prefix --in-pieces' do this for you.",
            ErrorCodes.TooLarge),
        StoreStatus.TooManyLeases => new OverloadedException(
            $"The store has reached its limit of {StoreLimits.LeasesMax} leases, and cannot grant more until some expire or are revoked."),
        StoreStatus.UpgradeRequired => UpgradeRequired(),
        _ => throw new InvariantViolationException($"{status} is not a rejection"),
    };

    public static StorageFullException QuotaExceeded() =>
        new("Nothing was written: the store's keys and values would exceed store.max_bytes. Delete keys, or raise that setting on every node.");

    public static InvalidRequestException HistoryChanged() => new(
        "The watch cannot continue: the cluster has been recreated or restored, or has dropped log entries to continue after a majority of the voters lost "
        + "data. Changes that were already delivered may be lost, and their revisions may be reused. Read the current state, and watch from its revision.",
        ErrorCodes.HistoryChanged);

    public static DEngineException TimesNeedUpgrade() => Rejection.NeedsLevel("Revision timestamps", FeatureLevel.Fourth).ToException();

    public static DEngineException UpgradeRequired() => Rejection.StoreNeedsUpgrade.ToException();
}
