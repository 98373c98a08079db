using System.Buffers;

namespace DEngine.Network.Answers;

/// <summary>What the index knows of an item of a <see cref="StoredList"/>. An entry of a range is a put without a previous entry.</summary>
/// <param name="Change">Without values.</param>
/// <param name="ValueBytes">Of its entry's value.</param>
/// <param name="PreviousBytes">Of the previous value.</param>
internal readonly record struct ItemOutline(KeyEvent Change, int ValueBytes, int PreviousBytes);

/// <summary>How one face encodes the items of a <see cref="StoredList"/>. Any thread.</summary>
internal interface IItemFormat
{
    /// <summary>What stands between two items.</summary>
    ReadOnlySpan<byte> Separator => default;

    /// <summary>Of the encoded item. It must be exact where the face announces the length of its answer.</summary>
    long BytesOf(ItemOutline item);

    /// <summary>The same item always gives the same bytes.</summary>
    void Write(IBufferWriter<byte> output, KeyEvent item);
}
