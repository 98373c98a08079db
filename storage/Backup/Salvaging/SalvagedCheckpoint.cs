using System.Buffers;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Quotas;
using DEngine.Storage.Disk;
using DEngine.Storage.Pages;
using DEngine.Storage.Snapshots;
using DEngine.Storage.Wal.Recovery;

namespace DEngine.Storage.Backups.Salvaging;

/// <summary>
/// Feeds a checkpoint to a restore as if it were a full snapshot of the surviving keys. The history is omitted, because a history with holes would show watches
/// a past that never happened. Sessions, users, leases, quotas and the application's state machines are passed on unchanged.
/// </summary>
internal sealed class SalvagedCheckpoint(IDisk disk, SnapshotRestore restore, LostKeys lost)
{
    private readonly ArrayBufferWriter<byte> _piece = new();
    private readonly Manifest _manifest = new();
    private SurvivingKeys? _keys;
    private long _lease;

    /// <exception cref="IOException">The snapshot's own file is corrupted.</exception>
    public SnapshotId Load(string name, LogPosition last)
    {
        using IDiskFile file = disk.Open(name);
        SnapshotReader reader = SnapshotReader.Open(file, mayRepair: true);
        restore.BackupLevel = reader.Level;

        // Only the state's digest can confirm the repair of a long chunk, and a state that lacks some keys has a different digest.
        while (reader.TryRead(out SnapshotSection section, out ReadOnlySpan<byte> piece) && !reader.NeedsDigest) Read(section, piece);
        if (!reader.IsComplete || reader.Last != last) throw LogErrors.Snapshot(name, reader.VerifiedBytes, last.Index);
        _keys?.Complete();
        return new SnapshotId(last, reader.VerifiedBytes, reader.Checksum);
    }

    private void Read(SnapshotSection section, ReadOnlySpan<byte> piece)
    {
        if (section == SnapshotSection.Pages) _manifest.Add(piece);
        else if (section == SnapshotSection.State && piece.SequenceEqual(StoreCapture.PagesMark)) ReadPages();
        else if (section == SnapshotSection.State && piece.StartsWith(StoreCapture.Mark))
            ReadItems(new FieldReader(piece[StoreCapture.Mark.Length..].ToArray()));
        else if (section == SnapshotSection.Digest && SnapshotDigest.TryRead(piece, out SnapshotDigest digest)) ReadDigest(digest);
        else if (section != SnapshotSection.Ages) restore.Read(section, piece);
    }

    private void ReadPages()
    {
        _keys = new SurvivingKeys(new DiskPageReads(disk), _manifest, lost);
        foreach (LoadedRow record in _keys.TakeUnleased()) PassToRestore(record);
    }

    /// <summary>Reads the items that a checkpoint has in addition to its pages: the store's header, its leases and its quotas.</summary>
    private void ReadItems(FieldReader fields)
    {
        while (!fields.IsAtEnd)
        {
            var kind = (StoreItem)fields.Byte();
            if (kind == StoreItem.Header) ReadHeader(fields);
            else if (kind is StoreItem.Lease or StoreItem.OwnedLease) ReadLease(fields, kind);
            else if (kind == StoreItem.LeaseKey && _keys is not null) ReadLeaseKey(_keys, fields.Bytes().ToArray());
            else if (kind == StoreItem.Quota) PassToRestore(kind, Quota.Read(fields).Write);
            else throw new InvalidDataException($"A snapshot file contains an unsupported item of kind {kind}: it was written by a different release.");
        }
    }

    private void ReadHeader(FieldReader fields)
    {
        long revision = lost.HistoryFrom = fields.Number();
        lost.CompactRevision = fields.Number();
        PassToRestore(StoreItem.Header, item => item.Numbers(revision, revision, fields.Number(), fields.Number(), fields.Number(), fields.Number()));
    }

    private void ReadLease(FieldReader fields, StoreItem kind) => PassToRestore(kind, item =>
    {
        item.Numbers(_lease = fields.Number(), fields.Number(), fields.Number()).Byte(fields.Byte());
        if (kind == StoreItem.OwnedLease) item.Bytes(fields.Bytes().Span);
    });

    private void ReadLeaseKey(SurvivingKeys keys, byte[] key)
    {
        if (keys.TakeLeased(key, _lease) is not { } record) return;
        PassToRestore(record);
        PassToRestore(StoreItem.LeaseKey, item => item.Bytes(key));
    }

    private void ReadDigest(SnapshotDigest digest)
    {
        _piece.ResetWrittenCount();
        (digest with { State = restore.StateDigest }).Write(_piece);
        restore.Read(SnapshotSection.Digest, _piece.WrittenSpan);
    }

    private void PassToRestore(LoadedRow loaded) =>
        PassToRestore(StoreItem.Base, item => StoreCapture.WriteVersion(item, StoreItem.Base, loaded.Row, loaded.Value.Span));

    private void PassToRestore(StoreItem kind, Action<FieldWriter> write)
    {
        _piece.ResetWrittenCount();
        _piece.Write(StoreCapture.Mark);
        write(new FieldWriter(_piece).Byte((byte)kind));
        restore.Read(SnapshotSection.State, _piece.WrittenSpan);
    }
}
