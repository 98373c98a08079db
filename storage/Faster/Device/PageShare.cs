namespace DEngine.Storage.Faster.Device;

/// <summary>
/// Limits the size of records. FASTER leaves the rest of a page empty if the next record does not fit into it, so long values and entries are split into short
/// records.
/// </summary>
internal static class PageShare
{
    /// <summary>Returns the maximum size of a record including all its headers, which is also the most that a page wastes.</summary>
    public static int RecordBytesMax(int pageBytes) => Math.Max(pageBytes / 16, 1024);
}
