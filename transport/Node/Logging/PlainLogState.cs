using System.Collections;
using DEngine.Engine.Texts;

namespace DEngine.Engine;

/// <summary>
/// A log message and its named values, both with control characters escaped. The values need it too, because a structured logger formats them itself.
/// </summary>
/// <param name="line">The message, already escaped.</param>
/// <param name="values">The original named values.</param>
internal sealed class PlainLogState(string line, IEnumerable<KeyValuePair<string, object?>> values) : IReadOnlyList<KeyValuePair<string, object?>>
{
    private readonly List<KeyValuePair<string, object?>> _values = [.. values.Select(static named => KeyValuePair.Create(named.Key, Plain(named.Value)))];

    public int Count => _values.Count;

    public KeyValuePair<string, object?> this[int index] => _values[index];

    public IEnumerator<KeyValuePair<string, object?>> GetEnumerator() => _values.GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    public override string ToString() => line;

    private static object? Plain(object? value) => value?.ToString() is { } text && PlainText.OneLine(text) is var plain && plain != text ? plain : value;
}
