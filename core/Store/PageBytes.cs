namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>Limits one page of a scan by the total size of its keys and values. The first record always fits.</summary>
/// <param name="bytesMax">The size limit, in bytes. Only a page with a single record may exceed it.</param>
internal struct PageBytes(long bytesMax)
{
    private long _bytes;

    /// <summary>Counts the size of a record's key and value. Returns false if the record belongs on the next page.</summary>
    public bool TryTake(int bytes)
    {
        bool isFirst = _bytes == 0;
        _bytes += bytes;
        return isFirst || _bytes <= bytesMax;
    }

    /// <summary>Removes the records from an index to the end of a page.</summary>
    public static void RemoveFrom(IList<KeyValueRecord> page, int index)
    {
        while (page.Count > index) page.RemoveAt(page.Count - 1);
    }
}
