namespace DEngine.Sqlite;

/// <summary>
/// Keeps a connection's prepared statements by their SQL, within a limit in bytes. A statement leaves the cache while it runs, and is measured when it
/// returns, because running it can change its size. Not thread-safe.
/// </summary>
/// <typeparam name="T">The prepared form of one text.</typeparam>
/// <param name="measure">Returns the bytes that SQLite holds for an item.</param>
/// <param name="maxBytes">The limit for all items.</param>
internal sealed class StatementCache<T>(Func<T, long> measure, int maxBytes = 8 << 20)
    where T : class, IDisposable
{
    private const int MaxItemBytes = 256 << 10;

    /// <summary>The count is limited too, because Microsoft.Data.Sqlite searches all commands of a connection to dispose of one.</summary>
    private const int MaxItems = 512;

    /// <summary>An item has its text in UTF-16 up to three times: as the key, split into statements, and with renumbered parameters.</summary>
    private const int BytesPerCharacter = 3 * sizeof(char);

    private readonly Dictionary<string, (T Item, long Bytes)> _items = new(StringComparer.Ordinal);
    private long _bytes;

    /// <summary>Removes an item, or returns null if there is none. The caller must dispose of it, or pass it to <see cref="Return"/>.</summary>
    public T? Take(string sql)
    {
        if (!_items.Remove(sql, out (T Item, long Bytes) entry)) return null;
        _bytes -= entry.Bytes;
        return entry.Item;
    }

    /// <summary>Keeps an item for the next execution, or disposes of it if it is large, or the same SQL has run twice at the same time.</summary>
    public void Return(string sql, T item)
    {
        long bytes = Math.Max(maxBytes / MaxItems, ((long)sql.Length * BytesPerCharacter) + measure(item));
        if (bytes > MaxItemBytes || _items.ContainsKey(sql))
        {
            item.Dispose();
            return;
        }

        if (_bytes + bytes > maxBytes) Clear();
        _items.Add(sql, (item, bytes));
        _bytes += bytes;
    }

    public void Clear()
    {
        foreach ((T item, _) in _items.Values) item.Dispose();
        _items.Clear();
        _bytes = 0;
    }
}
