using DEngine.Protocol.Primitives;

namespace DEngine.Engine;

/// <summary>A reference to a component that is created after one that calls it, because the two call each other. No call is made before both exist.</summary>
internal sealed class LateBound<T>
    where T : class
{
    private T? _value;

    public T Value => _value ?? throw new InvariantViolationException($"broken: the {typeof(T).Name} is used before it is created");

    public T Set(T value) => _value = value;
}
