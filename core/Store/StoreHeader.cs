using DEngine.Protocol.KeyValue;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// The store-wide revisions, quota and lease clock, which are all 0 below feature level 0.2. Invariant: <c>CompactRevision &lt;= Revision &lt;= applied
/// index</c>.
/// </summary>
/// <param name="Revision">The revision of the last change, or of the entry that began history.</param>
/// <param name="CompactRevision">The oldest revision that may be read, or watched from. Older changes are dropped a few thousand at a time.</param>
/// <param name="QuotaBytes">The limit on the total size of live keys and values, or 0 for no limit.</param>
/// <param name="Clock">The lease clock.</param>
internal readonly record struct StoreHeader(long Revision, long CompactRevision, long QuotaBytes, LeaseClock Clock)
{
    public bool HasHistory => CompactRevision > 0;

    /// <summary>
    /// The digest of the header, which is 0 below feature level 0.2. It is needed after every entry, so it is a cheap sum of odd multiples instead of a hash.
    /// </summary>
    public ulong Digest =>
        ((ulong)Revision * 0x9E3779B97F4A7C15) + ((ulong)CompactRevision * 0xC2B2AE3D27D4EB4F) + ((ulong)QuotaBytes * 0x165667B19E3779F9)
        + ((ulong)Clock.NowMs * 0x85EBCA77C2B2AE63) + ((ulong)Clock.Term * 0x27D4EB2F165667C5) + ((ulong)Clock.StampMs * 0xD6E8FEB86659FD93);

    /// <summary>Returns whether a revision can be read in a state with the given applied index, and if not, why. Revision 0 means the current state.</summary>
    public StoreStatus CheckRevision(long revision, long appliedIndex) =>
        revision == 0 ? StoreStatus.Ok
        : !HasHistory ? StoreStatus.UpgradeRequired
        : revision < CompactRevision ? StoreStatus.Compacted
        : revision > appliedIndex ? StoreStatus.FutureRevision
        : StoreStatus.Ok;
}
