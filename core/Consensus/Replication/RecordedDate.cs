using DEngine.Core.Members;
using DEngine.Protocol.Log;

namespace DEngine.Core.Replication;

/// <summary>
/// The date that the log has recorded last, as an offset from the cluster's elapsed time. An entry's date is its own elapsed time plus that offset, so commands
/// carry no date. From feature level 0.4 on, no-ops and configurations record it (L5).
/// </summary>
/// <param name="OffsetMs">The date minus the elapsed time, in milliseconds.</param>
internal readonly record struct RecordedDate(long OffsetMs)
{
    /// <summary>Returns the offset of a date from an elapsed time, or null if the date is 0, which means that there is none.</summary>
    public static RecordedDate? Of(long dateMs, TimeSpan time) => dateMs == 0 ? null : new RecordedDate(dateMs - (time.Ticks / TimeSpan.TicksPerMillisecond));

    /// <summary>Returns the date that an entry records, or null if it records none.</summary>
    public static RecordedDate? FromEntry(in Entry entry)
    {
        if (entry.Kind is not (EntryKind.Noop or EntryKind.Membership) || !EntryRules.Of(entry.Stamp.Level).HasDates) return null;
        ReadOnlySpan<byte> payload = entry.Payload.Span;
        bool isDated = entry.Kind == EntryKind.Noop ? payload.Length == EntryDate.Bytes : MembershipFormat.HasDate(payload);
        return isDated ? Of(EntryDate.ReadLast(payload), entry.Stamp.Time) : null;
    }

    /// <summary>Returns the payload of a no-op or a configuration with this date added, for an entry with the given time.</summary>
    public byte[] AddTo(EntryKind kind, ReadOnlySpan<byte> payload, TimeSpan time) =>
        kind == EntryKind.Noop ? EntryDate.Append(payload, DateMsAt(time)) : MembershipFormat.WithDate(payload, DateMsAt(time));

    public long DateMsAt(TimeSpan time) => EntryDate.Clamp(OffsetMs + (time.Ticks / TimeSpan.TicksPerMillisecond));
}
