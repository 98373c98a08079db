using System.Collections;
using DEngine.Engine.Texts;

namespace DEngine.Engine;

/// <summary>A line of the log and its named values, both without control characters. A structured logger makes its own text of the values.</summary>
/// <param name="line">Already plain.</param>
/// <param name="values">As the line's author has named them.</param>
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
