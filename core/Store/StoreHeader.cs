using DEngine.Protocol.KeyValue;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>The numbers of the store as a whole; all 0 below feature level 0.2. <c>CompactRevision &lt;= Revision &lt;= applied index</c>.</summary>
/// <param name="Revision">Of the last change, or of the entry that began history.</param>
/// <param name="CompactRevision">The oldest revision that may be read, or watched from. Older changes are dropped a few thousand at a time.</param>
/// <param name="QuotaBytes">Of live keys and values; 0: none.</param>
/// <param name="Clock">Of the leases.</param>
internal readonly record struct StoreHeader(long Revision, long CompactRevision, long QuotaBytes, LeaseClock Clock)
{
    public bool HasHistory => CompactRevision > 0;

    /// <summary>Asked for after every entry, so it is a sum of odd multiples and no hash. 0 below feature level 0.2.</summary>
    public ulong Digest =>
        ((ulong)Revision * 0x9E3779B97F4A7C15) + ((ulong)CompactRevision * 0xC2B2AE3D27D4EB4F) + ((ulong)QuotaBytes * 0x165667B19E3779F9)
        + ((ulong)Clock.NowMs * 0x85EBCA77C2B2AE63) + ((ulong)Clock.Term * 0x27D4EB2F165667C5) + ((ulong)Clock.StampMs * 0xD6E8FEB86659FD93);

    /// <summary>Why a revision cannot be read in a state with an applied index; 0 is the present.</summary>
    public StoreStatus Judge(long revision, long appliedIndex) =>
        revision == 0 ? StoreStatus.Ok
        : !HasHistory ? StoreStatus.UpgradeRequired
        : revision < CompactRevision ? StoreStatus.Compacted
        : revision > appliedIndex ? StoreStatus.FutureRevision
        : StoreStatus.Ok;
}
