namespace DEngine.Storage.Faster.Device;

/// <summary>FASTER leaves the rest of a page empty if the next record does not fit into it. So long values and entries are cut into short records.</summary>
internal static class PageShare
{
    /// <summary>The most that a record takes with all its headers, and so the most that a page wastes.</summary>
    public static int RecordBytesMax(int pageBytes) => Math.Max(pageBytes / 16, 1024);
}
