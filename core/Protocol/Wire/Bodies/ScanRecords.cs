namespace DEngine.Protocol.Wire.Bodies;

/// <summary>One record of a scan's result. Valid during the handler's call only.</summary>
internal readonly ref struct ScanRecord
{
    internal ScanRecord(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long revision)
    {
        Key = key;
        Value = value;
        Revision = revision;
    }

    /// <summary>The key.</summary>
    public ReadOnlySpan<byte> Key { get; }

    /// <summary>The value.</summary>
    public ReadOnlySpan<byte> Value { get; }

    /// <summary>Modify revision of the key.</summary>
    public long Revision { get; }
}

/// <summary>The records of a scan's result, read in place with <c>foreach</c>. The decoder has verified all of them beforehand.</summary>
internal readonly ref struct ScanRecords
{
    /// <summary>The size of a record's header, which contains the revision, the key's length and the value's length.</summary>
    internal const int RecordHeaderBytes = 16;

    private readonly ReadOnlySpan<byte> _bytes;

    internal ScanRecords(ReadOnlySpan<byte> bytes) => _bytes = bytes;

    /// <summary>Returns an enumerator over the records.</summary>
    public Enumerator GetEnumerator() => new(_bytes);

    internal static ScanRecord Read(scoped ref BodyReader reader)
    {
        long revision = reader.Int64(min: 0);
        uint keyBytes = reader.UInt32();
        uint valueBytes = reader.UInt32();
        ReadOnlySpan<byte> key = reader.Bytes(keyBytes);
        return new ScanRecord(key, reader.Bytes(valueBytes), revision);
    }

    /// <summary>Goes through the records in order of key.</summary>
    public ref struct Enumerator
    {
        private BodyReader _reader;

        internal Enumerator(ReadOnlySpan<byte> bytes) => _reader = new BodyReader(bytes);

        /// <summary>The current record.</summary>
        public ScanRecord Current { get; private set; }

        /// <summary>Advances to the next record. Returns false if there is none.</summary>
        public bool MoveNext()
        {
            if (_reader.Remaining == 0) return false;
            Current = Read(ref _reader);
            return true;
        }
    }
}
