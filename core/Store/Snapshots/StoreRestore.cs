using DEngine.Protocol.Access;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Quotas;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>Builds a store from the pieces of a <see cref="StoreCapture"/>.</summary>
/// <param name="engine">An empty engine.</param>
internal class StoreRestore(StoreEngine engine) : IStateRestore
{
    private byte[] _piece = [];
    private long _lastChange = 1;
    private long _lease;

    public StoreEngine Engine => engine;

    public ulong StateDigest => engine.Digest;

    public virtual void Read(ReadOnlySpan<byte> piece)
    {
        if (!(piece.StartsWith(StoreCapture.Mark) ? TryReadItems(piece[StoreCapture.Mark.Length..]) : TryReadRecords(piece)))
            throw new InvalidDataException("The snapshot contains an invalid key-value record. It is corrupted, or a different version of DEngine wrote it.");
    }

    public virtual void Dispose()
    {
    }

    private bool TryReadRecords(ReadOnlySpan<byte> piece)
    {
        while (!piece.IsEmpty)
        {
            if (!RecordCodec.TryRead(ref piece, out KeyValueRecord? record)) return false;
            engine.Keys.RestoreBase(record.KeyBytes, record.Value.Span, record.Facts);
        }

        return true;
    }

    private bool TryReadItems(ReadOnlySpan<byte> items)
    {
        if (_piece.Length < items.Length) _piece = new byte[2 * items.Length];
        items.CopyTo(_piece);
        var fields = new FieldReader(_piece.AsMemory(0, items.Length));
        while (!fields.IsAtEnd)
        {
            var kind = (StoreItem)fields.Byte((byte)StoreItem.Quota);
            fields.Require(engine.Header.HasHistory != (kind == StoreItem.Header));
            if (kind == StoreItem.Header) ReadHeader(fields);
            else if (kind is StoreItem.Lease or StoreItem.OwnedLease) ReadLease(fields, kind);
            else if (kind == StoreItem.LeaseKey) ReadLeaseKey(fields);
            else if (kind == StoreItem.Quota) ReadQuota(fields);
            else ReadVersion(fields, kind);
        }

        return fields.IsValid;
    }

    private void ReadHeader(FieldReader fields)
    {
        long revision = fields.Number(min: 1);
        engine.Restore(new StoreHeader(
            revision, fields.Number(1, revision), fields.Number(min: 0), new LeaseClock(fields.Number(min: 0), fields.Number(min: 0), fields.Number(min: 0))));
    }

    private void ReadVersion(FieldReader fields, StoreItem kind)
    {
        ReadOnlySpan<byte> key = fields.Bytes().Span;
        long revision = fields.Number(kind == StoreItem.Base ? 1 : _lastChange, engine.Header.Revision);
        int step = kind == StoreItem.Base ? 0 : (int)fields.Number(0, StoreLimits.PartsCeiling);
        if (kind != StoreItem.Base) _lastChange = revision;
        if (kind == StoreItem.Delete)
        {
            fields.Require(fields.IsValid && engine.Keys.Delete(key, revision, step) is not null);
            return;
        }

        var facts = new RecordMetadata(fields.Number(1, revision), revision, fields.Number(min: 1), fields.Number());
        ReadOnlySpan<byte> value = fields.Bytes().Span;
        if (!fields.IsValid) return;
        if (kind == StoreItem.Base) fields.Require(engine.Keys.RestoreBase(key, value, facts));
        else engine.Keys.RestorePut(key, value, facts, step);
    }

    private void ReadLease(FieldReader fields, StoreItem kind)
    {
        var lease = new LeaseRecord(
            _lease = fields.Number(), fields.Number(StoreLimits.TimeToLiveMsMin, StoreLimits.TimeToLiveMsMax), fields.Number(min: 0), fields.Flags(1)[0]);
        string owner = kind == StoreItem.OwnedLease ? fields.Name() : "";
        fields.Require(lease.Id != 0 && (kind == StoreItem.Lease || (owner.Length > 0 && !lease.IsImplicit)));

        // The leases of one owner share one name string, as they do when they are granted.
        if (fields.IsValid) engine.Leases.Set(lease with { Owner = engine.Leases.CountsByOwner.TryGetKey(owner, out string known) ? known : owner });
    }

    private void ReadQuota(FieldReader fields)
    {
        var quota = Quota.Read(fields);
        fields.Require(fields.IsValid && quota.HasLimit && engine.Quotas.Change(quota));
        _ = engine.Quotas.CountMore(long.MaxValue);
    }

    private void ReadLeaseKey(FieldReader fields)
    {
        ReadOnlySpan<byte> key = fields.Bytes().Span;
        fields.Require(_lease != 0 && engine.Keys.Live.Find(key)?.Lease == _lease);
        if (fields.IsValid) engine.Leases.Attach(key, _lease);
    }
}
