using DEngine.Core.Persistence;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Wal;

namespace DEngine.Storage.Faster.Log;

/// <summary>The location of a live entry's record.</summary>
/// <param name="Address">The address in FasterLog.</param>
/// <param name="ChainBefore">Checksum of the record before it.</param>
internal readonly record struct EntryLocation(long Address, uint ChainBefore);

/// <summary>
/// Replays the records of a commit, so that later records supersede earlier ones. It verifies every record, up to the last one of the commit.
/// </summary>
/// <param name="commit">The record of the last sync, which gives the range of durable records and the checksum that they must end with.</param>
/// <param name="keepEntry">See <see cref="FasterLogOptions.KeepEntry"/>.</param>
internal sealed class FasterReplay(FasterCommit commit, Func<Entry, Entry>? keepEntry)
{
    private readonly List<Entry> _entries = [];
    private readonly List<EntryLocation> _locations = [];
    private LogExtent _extent = commit.ExtentBefore;
    private uint _chain = commit.ChainBefore;
    private byte[] _payload = [];
    private int _missing;

    /// <summary>Surviving entries, in order of index, without gaps.</summary>
    public IReadOnlyList<Entry> Entries => _entries;

    /// <summary>The location of each surviving entry.</summary>
    public IReadOnlyList<EntryLocation> Locations => _locations;

    /// <param name="pages">The pages of the commit.</param>
    /// <exception cref="StorageDamagedException">A record is missing or is not what was written.</exception>
    public void Run(FasterLogPages pages)
    {
        while (pages.TryRead(out ReadOnlySpan<byte> record)) Take(record, pages.Address);
        if (_missing > 0 || _chain != commit.Chain || _extent != commit.Extent) throw CorruptionAt(pages.Address);
    }

    private void Take(ReadOnlySpan<byte> bytes, long address)
    {
        if (!FasterRecord.TryRead(bytes, _chain, out FasterRecord record, out uint checksum)) throw CorruptionAt(address);
        bool continues = record.Kind == FasterRecordKind.Continuation;
        if (continues != _missing > 0 || (continues && record.PayloadBytes != _missing)) throw CorruptionAt(address);
        if (record.Stamp.Level.IsNewer) throw new IOException(record.Stamp.Level.Refusal("The log"));
        ReadOnlySpan<byte> payload = bytes[FasterRecord.HeaderBytes..];
        switch (record.Kind)
        {
            case FasterRecordKind.Entry:
                if (record.Index < 1 || record.Index > _extent.Last + 1) throw CorruptionAt(address);
                Truncate(record.Index);
                _extent.Append(record.Index);
                Begin(record, address);
                break;
            case FasterRecordKind.Restart:
                Truncate(_extent.First);
                _extent.Restart(record.Index);
                Begin(record, address);
                break;
            case FasterRecordKind.Truncate:
                Truncate(record.Index);
                break;
            case FasterRecordKind.Continuation:
                break;
            default:
                throw CorruptionAt(address);
        }
        payload.CopyTo(_payload.AsSpan(_payload.Length - _missing));
        _missing -= payload.Length;
        _chain = checksum;
        if (keepEntry is not null && _missing == 0 && record.Kind != FasterRecordKind.Truncate) _entries[^1] = keepEntry(_entries[^1]);
    }

    /// <summary>Adds an entry, whose payload is then filled in by this record and its continuations.</summary>
    private void Begin(in FasterRecord record, long address)
    {
        _payload = record.PayloadBytes == 0 ? [] : GC.AllocateUninitializedArray<byte>(record.PayloadBytes);
        _missing = record.PayloadBytes;
        _entries.Add(new Entry(new LogPosition(record.Term, record.Index), record.EntryKind, _payload, record.Stamp));
        _locations.Add(new EntryLocation(address, _chain));
    }

    private void Truncate(long from)
    {
        _extent.Truncate(from);
        if (_entries.Count == 0) return;
        int kept = (int)Math.Clamp(from - _entries[0].Index, 0, _entries.Count);
        _entries.RemoveRange(kept, _entries.Count - kept);
        _locations.RemoveRange(kept, _locations.Count - kept);
    }

    private StorageDamagedException CorruptionAt(long address) => FasterLogErrors.Record(address, _extent.Last + 1, commit.Extent.Last);
}
