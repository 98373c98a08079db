namespace DEngine.Sqlite.Tests;

/// <summary>A command's JSON omits a parameter that has its default, so a node with another default would store another value.</summary>
public sealed class ChangedDefaultTests
{
    [Fact]
    public async Task A_release_that_changes_the_default_of_a_parameter_halts_until_it_is_rolled_back()
    {
        await using EmbeddedTestCluster cluster = await LoggedCluster.StartAsync(1, AnySql.Services(() => new Orders<One>(static order => order.Count)));
        await cluster[1].StateMachine<Orders<One>>().SendAsync(new One());

        await cluster.StartNodeAsync(1, AnySql.Services(() => new Orders<Ten>(static order => order.Count)));
        await Waiting.UntilAsync(async () => await Record.ExceptionAsync(async () => await cluster[1].StateMachine<Orders<Ten>>().QueryAsync(static _ => 0))
            is StateMachineHaltedException { Message: var text } && text.Contains("Order.Count has the default 10", StringComparison.Ordinal));

        await cluster.StartNodeAsync(1, AnySql.Services(() => new Orders<One>(static order => order.Count)));
        await cluster.WaitForLeaderAsync();
        Assert.Equal("1", await cluster[1].StateMachine<Orders<One>>().QueryAsync(static db => AnySql.Read(db, "SELECT * FROM orders")));
    }

    [MessageName("Order")]
    private sealed record One(int Count = 1) : ICommand<int>;

    [MessageName("Order")]
    private sealed record Ten(int Count = 10) : ICommand<int>;

    private sealed class Orders<TOrder> : AnySql
        where TOrder : ICommand<int>
    {
        public Orders(Func<TOrder, int> count)
            : base("CREATE TABLE orders (count)") => AddCommand<TOrder, int>((db, order, _) => db.Execute("INSERT INTO orders VALUES (?1)", count(order)));
    }
}
