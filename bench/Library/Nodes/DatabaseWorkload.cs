namespace DEngine.Bench.Library.Nodes;

/// <summary>The SQLite cases on a DEngine node.</summary>
internal static class DatabaseWorkload
{
    public static void AddTo(EngineServices services, string name) => services.StateMachines[name] = () => new Items();

    public static long CountInserts(EmbeddedEngine engine) =>
        engine.StateMachine<Items>().QueryAsync(ItemsSql.CountInserts, Consistency.Eventual).AsTask().GetAwaiter().GetResult();

    public static async Task RunAsync(EmbeddedEngine engine, TimedCaller caller)
    {
        IReplicated<Items> items = engine.StateMachine<Items>();
        var item = new AddItem(ItemsSql.Note);
        while (caller.Next())
        {
            if (caller.Sql == SqlOperation.Insert) await items.SendAsync(item);
            else await items.QueryAsync(ItemsSql.Find, caller.Sql == SqlOperation.EventualLookup ? Consistency.Eventual : Consistency.Linearizable);
        }
    }

    internal sealed record AddItem(string Note) : ICommand<long>;

    private sealed class Items : ReplicatedDatabase
    {
        public Items()
        {
            AddMigration(1, ItemsSql.Schema);
            AddCommand<AddItem, long>(static (db, item, _) => db.ExecuteScalar<long>(ItemsSql.Insert, new object[] { item.Note }));
        }
    }
}
