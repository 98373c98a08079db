using System.Buffers;

namespace DEngine.Network.Responses;

/// <summary>What the index knows about an item of a <see cref="StoredList"/>. An entry of a range is represented as a put without a previous entry.</summary>
/// <param name="Change">The change, without its values.</param>
/// <param name="ValueBytes">The length of the entry's value.</param>
/// <param name="PreviousBytes">The length of the previous value.</param>
internal readonly record struct ItemOutline(KeyEvent Change, int ValueBytes, int PreviousBytes);

/// <summary>Encodes the items of a <see cref="StoredList"/> for one front end. Thread-safe.</summary>
internal interface IItemFormat
{
    /// <summary>The bytes that are written between two items.</summary>
    ReadOnlySpan<byte> Separator => default;

    /// <summary>Returns the size of the encoded item. It must be exact if the front end announces the length of its response.</summary>
    long BytesOf(ItemOutline item);

    /// <summary>Encodes an item. The same item must always produce the same bytes.</summary>
    void Write(IBufferWriter<byte> output, KeyEvent item);
}
