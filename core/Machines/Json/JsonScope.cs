using System.Text.Json;

namespace DEngine.Core.StateMachine.Json;

/// <summary>
/// The context that the converters need for the document that this thread is writing or reading. System.Text.Json has no argument through which to pass it.
/// </summary>
internal sealed class JsonScope(JsonRules rules)
{
    [ThreadStatic]
    private static JsonScope? _current;

    public static JsonScope? Current => _current;

    public JsonRules Rules { get; } = rules;

    /// <summary>The collections for which the document has placeholders.</summary>
    public List<Hole> Holes => field ??= [];

    /// <summary>
    /// The writer in which large collections are replaced with placeholders (holes) and written separately, or null if there is none.
    /// </summary>
    public Utf8JsonWriter? HoleWriter { get; set; }

    /// <summary>The maximum number of items in a collection that is written inline. A collection with more items counts as large.</summary>
    public int InlineItemsMax { get; init; }

    /// <summary>Whether a snapshot is being read. A collection in <see cref="Holes"/> is then written back as the placeholder that it was read from.</summary>
    public bool IsRestore { get; init; }

    /// <summary>Whether a message is being read. If so, the order in which its sender wrote the keys is not significant.</summary>
    public bool IsMessage { get; init; }

    /// <summary>Whether a lone surrogate or a sort order marker was written. Feature level 0.1 supports neither.</summary>
    public bool NeedsSecondLevel { get; set; }

    public bool HasOrdinalKeys { get; set; }

    public bool HasDefaultKeys { get; set; }

    public Entered Enter()
    {
        var entered = new Entered(_current);
        _current = this;
        return entered;
    }

    internal readonly struct Entered(JsonScope? outer) : IDisposable
    {
        public void Dispose() => _current = outer;
    }
}
