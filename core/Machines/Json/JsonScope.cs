using System.Text.Json;

namespace DEngine.Core.StateMachine.Json;

/// <summary>What the converters must know about the document that this thread writes or reads. System.Text.Json has no argument for that.</summary>
internal sealed class JsonScope(JsonRules rules)
{
    [ThreadStatic]
    private static JsonScope? _current;

    public static JsonScope? Current => _current;

    public JsonRules Rules { get; } = rules;

    /// <summary>The collections for which the document has placeholders.</summary>
    public List<Hole> Holes => field ??= [];

    /// <summary>Large collections become holes in this writer; null: in none.</summary>
    public Utf8JsonWriter? HoleWriter { get; set; }

    /// <summary>A collection of more items is large.</summary>
    public int InlineItemsMax { get; init; }

    /// <summary>A message is being read, so the order in which its sender has written keys means nothing.</summary>
    public bool IsMessage { get; init; }

    /// <summary>A lone surrogate or the name of an order was written. Feature level 0.1 has neither.</summary>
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
