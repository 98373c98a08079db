using System.Buffers.Text;
using System.Globalization;
using System.Text;
using System.Text.Json;

namespace DEngine.Core.StateMachine.Json;

/// <summary>
/// A collection that is written or read separately from the value that contains it, so that the serializer never handles more than one batch. A placeholder
/// represents it in the batch, but never appears in a snapshot.
/// </summary>
internal sealed class Hole(ICollectionConverter converter, object collection)
{
    private const string Prefix = "hole-5c1f9be07a3d4e62-";

    private static readonly byte[] PrefixBytes = Encoding.ASCII.GetBytes(Prefix);

    public ICollectionConverter Converter { get; } = converter;

    public object Collection { get; } = collection;

    /// <summary>Where the placeholder is in its batch.</summary>
    public Range Place { get; init; }

    /// <summary>The number of objects and arrays that enclose the placeholder in its batch.</summary>
    public int Depth { get; init; }

    /// <summary>Whether the collection was requested when the batch was read back. A computed property is written, but never read.</summary>
    public bool IsRead { get; private set; }

    /// <summary>The path of the collection, such as <c>state.Orders</c>, or null if it is not known.</summary>
    public string? Path { get; set; }

    /// <summary>The innermost field on <see cref="Path"/> that the application has declared.</summary>
    public StoredMember? Member { get; set; }

    public static byte[] Placeholder(int index) => Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $"\"{Prefix}{index}\""));

    public static bool IsPlaceholder(ReadOnlySpan<byte> json) => json is [(byte)'"', .. var text] && text.StartsWith(PrefixBytes);

    /// <summary>Returns the collection that the current token represents, or null if the token is not a placeholder.</summary>
    public static object? Resolve(ref Utf8JsonReader reader)
    {
        if (reader.TokenType != JsonTokenType.String || !reader.ValueSpan.StartsWith(PrefixBytes) || JsonScope.Current is not { } scope) return null;
        if (!Utf8Parser.TryParse(reader.ValueSpan[PrefixBytes.Length..], out uint index, out _) || index >= scope.Holes.Count) return null;
        Hole hole = scope.Holes[(int)index];
        hole.IsRead = true;
        return hole.Collection;
    }
}
