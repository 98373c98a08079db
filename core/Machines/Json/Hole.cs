using System.Buffers.Text;
using System.Globalization;
using System.Text;
using System.Text.Json;

namespace DEngine.Core.StateMachine.Json;

/// <summary>
/// A collection that is written or read apart from the value that holds it, so that the serializer never sees more than a batch. A placeholder stands for it
/// in the batch, and never in a snapshot.
/// </summary>
internal sealed class Hole(ICollectionConverter converter, object collection)
{
    private const string Prefix = "hole-5c1f9be07a3d4e62-";

    private static readonly byte[] PrefixBytes = Encoding.ASCII.GetBytes(Prefix);

    public ICollectionConverter Converter { get; } = converter;

    public object Collection { get; } = collection;

    /// <summary>Where the placeholder is in its batch.</summary>
    public Range Place { get; init; }

    /// <summary>How many objects and arrays of the batch are around it.</summary>
    public int Depth { get; init; }

    /// <summary>Reading the batch has asked for it. A computed property is written, but never read.</summary>
    public bool IsRead { get; private set; }

    /// <summary>Such as <c>state.Orders</c>; null: not known.</summary>
    public string? Path { get; set; }

    /// <summary>The innermost field of the application on that path.</summary>
    public StoredMember? Member { get; set; }

    public static byte[] Placeholder(int index) => Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $"\"{Prefix}{index}\""));

    /// <summary>The collection for which the token stands; null: it is no placeholder.</summary>
    public static object? Resolve(ref Utf8JsonReader reader)
    {
        if (reader.TokenType != JsonTokenType.String || !reader.ValueSpan.StartsWith(PrefixBytes) || JsonScope.Current is not { } scope) return null;
        if (!Utf8Parser.TryParse(reader.ValueSpan[PrefixBytes.Length..], out uint index, out _) || index >= scope.Holes.Count) return null;
        Hole hole = scope.Holes[(int)index];
        hole.IsRead = true;
        return hole.Collection;
    }
}
