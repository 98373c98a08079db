namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>Tells the versions of one state apart. Their objects cannot, for a packed version is another one each time that it is found.</summary>
internal sealed class SameVersion : IEqualityComparer<KeyValueRecord>
{
    public static SameVersion Instance { get; } = new();

    public bool Equals(KeyValueRecord? x, KeyValueRecord? y) =>
        x == y || (x is not null && y is not null && x.ModifyRevision == y.ModifyRevision && x.KeyBytes.SequenceEqual(y.KeyBytes));

    public int GetHashCode(KeyValueRecord obj) => (int)(obj.ModifyRevision ^ (obj.Address << 9) ^ ((long)obj.Step << 22));
}
