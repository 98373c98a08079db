using DEngine.Core.StateMachine.KeyValue;

namespace DEngine.Interleaving.Tests;

/// <summary>
/// Simulates pages of one value each. It retires and deletes them through the real <see cref="OpenViews"/>, as the paged store does.
/// </summary>
internal sealed class ValueFiles : IValueStore
{
    private readonly List<(long Revision, long LastView)> _retired = [];
    private readonly HashSet<long> _deleted = [];

    public OpenViews Views { get; } = new();

    /// <summary>Files that are retired and not deleted.</summary>
    public int RetiredCount => _retired.Count;

    public static byte[] ValueOf(long revision) => [.. Enumerable.Repeat((byte)revision, Row.ShortValueBytesMax + 1)];

    public ReadOnlyMemory<byte> Load(in Row row)
    {
        ThreadSet.Step("read a value");
        Assert.DoesNotContain(row.ModifyRevision, _deleted);
        return ValueOf(row.ModifyRevision);
    }

    /// <param name="dropped">Versions that the newest published state lacks.</param>
    public void RetireAndSweep(List<Row> dropped)
    {
        ThreadSet.Step("retire");
        long lastView = Views.Retire(dropped.Count);
        _retired.AddRange(dropped.Select(row => (row.ModifyRevision, lastView)));
        Sweep();
    }

    public void Sweep()
    {
        ThreadSet.Step("look for views");
        long[] unneeded = [.. _retired.Where(file => !Views.IsNeeded(file.LastView, file.Revision)).Select(file => file.Revision)];
        ThreadSet.Step("delete");
        _deleted.UnionWith(unneeded);
        _retired.RemoveAll(file => _deleted.Contains(file.Revision));
    }
}
