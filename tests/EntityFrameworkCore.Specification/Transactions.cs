using Microsoft.EntityFrameworkCore.Diagnostics;

namespace DEngine.EntityFrameworkCore.Specification;

public sealed class Transactions(Transactions.Data fixture) : TransactionTestBase<Transactions.Data>(fixture)
{
    protected override bool SnapshotSupported => false;

    protected override bool DirtyReadsOccur => false;

    protected override DbContext CreateContextWithConnectionString() => new(Fixture
        .AddOptions(((Store)TestStore).WithSeparateConnection(new DbContextOptionsBuilder()))
        .UseInternalServiceProvider(Fixture.ServiceProvider).Options);

    public sealed class Data : TransactionFixtureBase
    {
        protected override ITestStoreFactory TestStoreFactory => StoreFactory.Instance;

        public override DbContextOptionsBuilder AddOptions(DbContextOptionsBuilder builder) =>
            base.AddOptions(builder).ConfigureWarnings(warnings => warnings.Log(RelationalEventId.AmbientTransactionWarning));
    }
}
