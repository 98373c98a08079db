using DEngine.Protocol.KeyValue;

namespace DEngine;

/// <summary>
/// A condition in a transaction. A condition on a range is true if it is true for every key in the range. An empty range is treated as one key that does not
/// exist.
/// </summary>
public sealed class TxnCondition
{
    internal TxnCondition(KeyRange keys, CompareTarget target, CompareResult result, long number, ReadOnlyMemory<byte> value) =>
        (Keys, Target, Result, Number, Value) = (keys, target, result, number, value);

    internal KeyRange Keys { get; }

    internal CompareTarget Target { get; }

    internal CompareResult Result { get; }

    internal long Number { get; }

    internal ReadOnlyMemory<byte> Value { get; }
}

/// <summary>A field of a key, such as its value or version, that a transaction condition compares. Values are compared by their unsigned bytes.</summary>
/// <typeparam name="T">The type of the field.</typeparam>
public readonly struct TxnField<T>
    where T : struct
{
    private readonly KeyRange _keys;
    private readonly CompareTarget _target;

    internal TxnField(KeyRange keys, CompareTarget target) => (_keys, _target) = (keys, target);

    /// <summary>Creates a condition that is true if the field equals <paramref name="other"/>.</summary>
    public TxnCondition Is(T other) => Compare(CompareResult.Equal, other);

    /// <summary>Creates a condition that is true if the field does not equal <paramref name="other"/>.</summary>
    public TxnCondition IsNot(T other) => Compare(CompareResult.NotEqual, other);

    /// <summary>Creates a condition that is true if the field is less than <paramref name="other"/>.</summary>
    public TxnCondition IsLessThan(T other) => Compare(CompareResult.Less, other);

    /// <summary>Creates a condition that is true if the field is greater than <paramref name="other"/>.</summary>
    public TxnCondition IsGreaterThan(T other) => Compare(CompareResult.Greater, other);

    private TxnCondition Compare(CompareResult result, T other) =>
        new(_keys, _target, result, other is long number ? number : 0, other is StoreBytes bytes ? bytes.Memory : default);
}
