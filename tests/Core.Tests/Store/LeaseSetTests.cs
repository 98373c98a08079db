using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.StateMachine.Store;

public sealed class LeaseSetTests
{
    [Fact]
    public void Leases_are_found_and_listed_by_any_id_and_a_published_set_stays_as_it_was()
    {
        var random = new DeterministicRandom(1);
        long[] ids = [long.MinValue, long.MaxValue, .. Enumerable.Range(0, 200).Select(_ => random.Between(-40, 40) << (int)random.Between(0, 58))];
        var table = new LeaseTable();
        SortedDictionary<long, LeaseRecord> model = [];
        List<(LeaseSet Set, long From, LeaseRecord[] Expected)> published = [];
        for (int step = 0; step < 5_000; step++)
        {
            long id = ids[random.Between(0, ids.Length - 1)];
            Assert.Same(model.GetValueOrDefault(id), table.Find(id));
            if (random.Chance(0.6) && model.Remove(id, out LeaseRecord? ended)) table.Remove(ended);
            else table.Set(model[id] = new LeaseRecord(id, 1, step, IsImplicit: false));
            Assert.Equal(model.Count, table.Count);
            if (random.Chance(0.1)) published.Add((table.Freeze(), id, [.. model.Values.Where(lease => lease.Id >= id)]));
        }

        Assert.All(published, state => Assert.Equal(state.Expected, state.Set.From(state.From)));
    }
}
