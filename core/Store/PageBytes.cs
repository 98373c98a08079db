using System.ComponentModel;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>How much of a scan one page takes, by the bytes of keys and values. The first record always fits.</summary>
/// <param name="bytesMax">The most, beyond the first record.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public struct PageBytes(long bytesMax)
{
    private long _bytes;

    /// <summary>Counts a record's key and value; false: it is for the next page.</summary>
    public bool TryTake(int bytes)
    {
        bool isFirst = _bytes == 0;
        _bytes += bytes;
        return isFirst || _bytes <= bytesMax;
    }

    /// <summary>Removes a page's end.</summary>
    public static void RemoveFrom(IList<KeyValueRecord> page, int index)
    {
        while (page.Count > index) page.RemoveAt(page.Count - 1);
    }
}
