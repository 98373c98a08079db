using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.EntityFrameworkCore.Update;

namespace DEngine.EntityFrameworkCore.Specification;

public sealed class DefaultValues(DefaultValues.Data fixture) : StoreGeneratedTestBase<DefaultValues.Data>(fixture)
{
    protected override void UseTransaction(DatabaseFacade facade, IDbContextTransaction transaction) => facade.UseTransaction(transaction.GetDbTransaction());

    public sealed class Data : StoreGeneratedFixtureBase
    {
        protected override ITestStoreFactory TestStoreFactory => StoreFactory.Instance;

        protected override string StoreName => nameof(DefaultValues);

        protected override void OnModelCreating(ModelBuilder modelBuilder, DbContext context)
        {
            base.OnModelCreating(modelBuilder, context);
            modelBuilder.Entity<WithNoBackingFields>();
            modelBuilder.Entity<WithNullableBackingFields>();
            modelBuilder.Entity<WithObjectBackingFields>();
            foreach (IMutableProperty property in modelBuilder.Model.GetEntityTypes().SelectMany(type => type.GetDeclaredProperties()))
            {
                if (DefaultOf(property.DeclaringType.ClrType.Name, property.Name) is { } value) property.SetDefaultValue(value);
            }
        }

        /// <summary>The values that the tests expect the database to generate.</summary>
        private static object? DefaultOf(string type, string property) => type switch
        {
            nameof(Gumball) when property.EndsWith("IdentityReadOnlyAfterSave", StringComparison.Ordinal) => "Anton",
            nameof(Gumball) when property.EndsWith("ComputedReadOnlyAfterSave", StringComparison.Ordinal) => "Tina Rex",
            nameof(Gumball) when property.Contains("Identity", StringComparison.Ordinal) => "Banana Joe",
            nameof(Gumball) when property.Contains("Computed", StringComparison.Ordinal) => "Alan",
            nameof(Anais) when property.StartsWith("On", StringComparison.Ordinal) => "Rabbit",
            nameof(NonStoreGenDependent) when property == nameof(NonStoreGenDependent.HasTemp) => 777,
            _ when property.EndsWith("TrueDefault", StringComparison.Ordinal) => true,
            _ when property.EndsWith("FalseDefault", StringComparison.Ordinal) => false,
            _ when property.EndsWith("NonZeroDefault", StringComparison.Ordinal) => -1,
            _ when property.EndsWith("ZeroDefault", StringComparison.Ordinal) => 0,
            _ => null,
        };
    }
}

public sealed class GeneratedKeyFixup(GeneratedKeyFixup.Data fixture) : StoreGeneratedFixupRelationalTestBase<GeneratedKeyFixup.Data>(fixture)
{
    protected override bool EnforcesFKs => true;

    protected override void UseTransaction(DatabaseFacade facade, IDbContextTransaction transaction) => facade.UseTransaction(transaction.GetDbTransaction());

    public sealed class Data : StoreGeneratedFixupRelationalFixtureBase
    {
        protected override ITestStoreFactory TestStoreFactory => StoreFactory.Instance;
    }
}

public sealed class GeneratedValueCommands(GeneratedValueCommands.Data fixture) : StoreValueGenerationTestBase<GeneratedValueCommands.Data>(fixture)
{
    /// <summary>The SQLite provider sends each statement as its own command.</summary>
    protected override int ShouldExecuteInNumberOfCommands(
        EntityState firstOperationType, EntityState? secondOperationType, GeneratedValues generatedValues, bool withSameEntityType) =>
        secondOperationType is null ? 1 : 2;

    public sealed class Data : StoreValueGenerationFixtureBase
    {
        protected override ITestStoreFactory TestStoreFactory => StoreFactory.Instance;
    }
}
