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

    /// <summary>Leaves what does not fit to the next page.</summary>
    /// <param name="page">The records.</param>
    /// <param name="first">Where the scan's begin.</param>
    /// <returns>Whether anything was left out.</returns>
    internal bool Cut(IList<KeyValueRecord> page, int first)
    {
        for (int i = first; i < page.Count; i++)
        {
            if (TryTake(page[i].Key.Length + page[i].Value.Length)) continue;
            RemoveFrom(page, i);
            return true;
        }

        return false;
    }

    /// <summary>Removes a page's end.</summary>
    public static void RemoveFrom(IList<KeyValueRecord> page, int index)
    {
        while (page.Count > index) page.RemoveAt(page.Count - 1);
    }
}
