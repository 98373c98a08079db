using System.Collections;
using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using System.Text.Unicode;
using DEngine.Tls;

namespace DEngine;

/// <summary>An immutable snapshot of the values under a prefix at one revision. Its keys do not include the prefix, and are in ordinal order.</summary>
[SuppressMessage("Naming", "CA1710", Justification = "The type is named after the view whose state it holds.")]
public sealed class KeyViewState<T> : IReadOnlyDictionary<string, T>
{
    internal static readonly KeyViewState<T> Empty = new(
        ImmutableSortedDictionary.Create<string, T>(StringComparer.Ordinal), ImmutableSortedDictionary.Create<string, Exception>(StringComparer.Ordinal), 0);

    private readonly ImmutableSortedDictionary<string, T> _values;
    private readonly ImmutableSortedDictionary<string, Exception> _unreadable;

    private KeyViewState(ImmutableSortedDictionary<string, T> values, ImmutableSortedDictionary<string, Exception> unreadable, long revision) =>
        (_values, _unreadable, Revision) = (values, unreadable, revision);

    /// <summary>
    /// Gets the revision of the snapshot, which includes every change up to this revision and none after it. A later snapshot has a lower revision only if the
    /// cluster was restored from a backup, or dropped log entries to continue after a majority of the voters lost data.
    /// </summary>
    public long Revision { get; }

    /// <summary>
    /// Gets the keys that are omitted because their values cannot be converted, each with its exception. A key that is not valid UTF-8 is also listed here, in
    /// hexadecimal.
    /// </summary>
    public IReadOnlyDictionary<string, Exception> Unreadable => _unreadable;

    /// <inheritdoc/>
    public int Count => _values.Count;

    /// <inheritdoc/>
    public IEnumerable<string> Keys => _values.Keys;

    /// <inheritdoc/>
    public IEnumerable<T> Values => _values.Values;

    /// <inheritdoc/>
    public T this[string key] => _values[key];

    /// <inheritdoc/>
    public bool ContainsKey(string key) => _values.ContainsKey(key);

    /// <inheritdoc/>
    public bool TryGetValue(string key, [MaybeNullWhen(false)] out T value) => _values.TryGetValue(key, out value);

    /// <inheritdoc/>
    public IEnumerator<KeyValuePair<string, T>> GetEnumerator() => _values.GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    /// <summary>Returns the state that results from applying the changes.</summary>
    internal KeyViewState<T> With(IEnumerable<KeyEvent> changes, long revision, int prefixBytes, Func<KeyValueEntry, T> read, Action<Exception>? onUnreadable)
    {
        (ImmutableSortedDictionary<string, T>.Builder values, ImmutableSortedDictionary<string, Exception>.Builder unreadable) =
            (_values.ToBuilder(), _unreadable.ToBuilder());
        foreach ((KeyEventType type, KeyValueEntry entry, _) in changes)
        {
            ReadOnlySpan<byte> bytes = entry.Key.Span[prefixBytes..];
            bool isText = Utf8.IsValid(bytes);
            string name = isText ? Encoding.UTF8.GetString(bytes) : $"\\x{Convert.ToHexString(bytes)}";
            if (isText) values.Remove(name);
            unreadable.Remove(name);
            if (type == KeyEventType.Delete) continue;
            try
            {
                if (!isText) throw new FormatException($"The key that ends in the bytes {name} (hexadecimal) is not valid UTF-8.");
                values[name] = read(entry) ?? throw new FormatException($"The value of the key \"{CertificateChecks.Show(entry.KeyText)}\" is null.");
            }
            catch (Exception error) when (error is not OutOfMemoryException)
            {
                unreadable[name] = error;
                onUnreadable?.Invoke(error);
            }
        }

        return new(values.ToImmutable(), unreadable.ToImmutable(), revision);
    }

    /// <summary>Returns whether this state differs from another in nothing but its revision.</summary>
    internal bool HasContentOf(KeyViewState<T> other) => _values == other._values && _unreadable == other._unreadable;
}
