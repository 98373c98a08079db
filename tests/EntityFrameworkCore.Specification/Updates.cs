using Microsoft.EntityFrameworkCore.BulkUpdates;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.EntityFrameworkCore.Update;

namespace DEngine.EntityFrameworkCore.Specification;

public sealed class Updates(Updates.Data fixture) : UpdatesRelationalTestBase<Updates.Data>(fixture)
{
    /// <summary>SQLite has no limit for the length of a name, so none is shortened.</summary>
    public override void Identifiers_are_generated_correctly()
    {
        using DbContext context = CreateContext();
        Assert.DoesNotContain(context.Model.GetEntityTypes(), type => type.GetTableName()?.EndsWith('~') == true);
    }

    public sealed class Data : UpdatesRelationalFixture
    {
        protected override ITestStoreFactory TestStoreFactory => StoreFactory.Instance;
    }
}

public sealed class UpdatesOfOtherModels(NonSharedFixture fixture) : NonSharedModelUpdatesTestBase(fixture)
{
    protected override ITestStoreFactory NonSharedTestStoreFactory => StoreFactory.Instance;
}

public sealed class BulkUpdates(BulkUpdates.Data fixture, ITestOutputHelper output) : NorthwindBulkUpdatesRelationalTestBase<BulkUpdates.Data>(fixture, output)
{
    public sealed class Data : NorthwindBulkUpdatesRelationalFixture<NoopModelCustomizer>
    {
        protected override ITestStoreFactory TestStoreFactory => StoreFactory.Instance;

        protected override Type ContextType => typeof(NorthwindOnSqlite);
    }
}

public sealed class BulkUpdatesOfOtherModels(NonSharedFixture fixture) : NonSharedModelBulkUpdatesRelationalTestBase(fixture)
{
    protected override ITestStoreFactory NonSharedTestStoreFactory => StoreFactory.Instance;
}

public sealed class GraphUpdates(GraphUpdates.Data fixture) : GraphUpdatesTestBase<GraphUpdates.Data>(fixture)
{
    protected override void UseTransaction(DatabaseFacade facade, IDbContextTransaction transaction) => facade.UseTransaction(transaction.GetDbTransaction());

    public sealed class Data : GraphUpdatesFixtureBase
    {
        protected override ITestStoreFactory TestStoreFactory => StoreFactory.Instance;

        protected override string StoreName => nameof(GraphUpdates);
    }
}

public sealed class ManyToManyUpdates(ManyToManyUpdates.Data fixture) : ManyToManyTrackingRelationalTestBase<ManyToManyUpdates.Data>(fixture)
{
    public sealed class Data : ManyToManyTrackingRelationalFixture
    {
        protected override ITestStoreFactory TestStoreFactory => StoreFactory.Instance;
    }
}
