using DEngine.Protocol.KeyValue;

namespace DEngine;

/// <summary>A condition of a transaction. Over a range it holds if it holds for every key; an empty range counts as one key that does not exist.</summary>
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

/// <summary>Something of a key that a condition compares. Values compare by their unsigned bytes.</summary>
public readonly struct TxnField<T>
    where T : struct
{
    private readonly KeyRange _keys;
    private readonly CompareTarget _target;

    internal TxnField(KeyRange keys, CompareTarget target) => (_keys, _target) = (keys, target);

    public TxnCondition Is(T other) => Compare(CompareResult.Equal, other);

    public TxnCondition IsNot(T other) => Compare(CompareResult.NotEqual, other);

    public TxnCondition IsLessThan(T other) => Compare(CompareResult.Less, other);

    public TxnCondition IsGreaterThan(T other) => Compare(CompareResult.Greater, other);

    private TxnCondition Compare(CompareResult result, T other) =>
        new(_keys, _target, result, other is long number ? number : 0, other is StoreBytes bytes ? bytes.Memory : default);
}
