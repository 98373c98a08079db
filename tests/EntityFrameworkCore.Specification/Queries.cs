using System.Data.Common;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore.Query;
using Microsoft.EntityFrameworkCore.Query.Translations;
using Microsoft.EntityFrameworkCore.Query.Translations.Temporal;
using Microsoft.EntityFrameworkCore.TestModels.Northwind;

namespace DEngine.EntityFrameworkCore.Specification;

public sealed class NorthwindOnSqlite(DbContextOptions options) : NorthwindRelationalContext(options);

public sealed class Northwind : NorthwindQueryRelationalFixture<NoopModelCustomizer>
{
    protected override ITestStoreFactory TestStoreFactory => StoreFactory.Instance;

    protected override Type ContextType => typeof(NorthwindOnSqlite);
}

public sealed class BasicTypes : BasicTypesQueryFixtureBase
{
    protected override ITestStoreFactory TestStoreFactory => StoreFactory.Instance;
}

public sealed class WhereQueries(Northwind fixture) : NorthwindWhereQueryRelationalTestBase<Northwind>(fixture);

public sealed class SelectQueries(Northwind fixture) : NorthwindSelectQueryRelationalTestBase<Northwind>(fixture);

public sealed class AggregateQueries(Northwind fixture) : NorthwindAggregateOperatorsQueryRelationalTestBase<Northwind>(fixture);

public sealed class GroupByQueries(Northwind fixture) : NorthwindGroupByQueryRelationalTestBase<Northwind>(fixture);

public sealed class OtherQueries(Northwind fixture) : NorthwindMiscellaneousQueryRelationalTestBase<Northwind>(fixture);

public sealed class IncludeQueries(Northwind fixture) : NorthwindIncludeQueryRelationalTestBase<Northwind>(fixture);

public sealed class JoinQueries(Northwind fixture) : NorthwindJoinQueryRelationalTestBase<Northwind>(fixture);

public sealed class NestedCollectionQueries(NestedCollectionQueries.Data fixture)
    : ComplexNavigationsCollectionsQueryRelationalTestBase<NestedCollectionQueries.Data>(fixture)
{
    public sealed class Data : ComplexNavigationsQueryRelationalFixtureBase
    {
        protected override ITestStoreFactory TestStoreFactory => StoreFactory.Instance;
    }
}

public sealed class ManyToManyQueries(ManyToManyQueries.Data fixture) : ManyToManyQueryRelationalTestBase<ManyToManyQueries.Data>(fixture)
{
    public sealed class Data : ManyToManyQueryRelationalFixture
    {
        protected override ITestStoreFactory TestStoreFactory => StoreFactory.Instance;
    }
}

public sealed class SplitQueries(Northwind fixture) : NorthwindSplitIncludeQueryTestBase<Northwind>(fixture);

public sealed class FromSqlQueries(Northwind fixture) : FromSqlQueryTestBase<Northwind>(fixture)
{
    protected override DbParameter CreateDbParameter(string name, object value) => new SqliteParameter(name, value);
}

public sealed class SqlQueries(Northwind fixture) : SqlQueryTestBase<Northwind>(fixture)
{
    protected override DbParameter CreateDbParameter(string name, object value) => new SqliteParameter(name, value);
}

public sealed class MathFunctions(BasicTypes fixture) : MathTranslationsTestBase<BasicTypes>(fixture);

public sealed class StringFunctions(BasicTypes fixture) : StringTranslationsRelationalTestBase<BasicTypes>(fixture);

public sealed class DateTimeFunctions(BasicTypes fixture) : DateTimeTranslationsTestBase<BasicTypes>(fixture);

public sealed class ByteArrayFunctions(BasicTypes fixture) : ByteArrayTranslationsTestBase<BasicTypes>(fixture);

public sealed class CollectionQueries(CollectionQueries.Data fixture) : PrimitiveCollectionsQueryRelationalTestBase<CollectionQueries.Data>(fixture)
{
    protected override DbContextOptionsBuilder SetParameterizedCollectionMode(DbContextOptionsBuilder optionsBuilder, ParameterTranslationMode mode) =>
        optionsBuilder.UseSqlite(sqlite => sqlite.UseParameterizedCollectionMode(mode));

    public sealed class Data : PrimitiveCollectionsQueryFixtureBase
    {
        protected override ITestStoreFactory TestStoreFactory => StoreFactory.Instance;
    }
}

public sealed class DataTypes(DataTypes.Data fixture) : BuiltInDataTypesTestBase<DataTypes.Data>(fixture)
{
    public sealed class Data : BuiltInDataTypesFixtureBase
    {
        protected override ITestStoreFactory TestStoreFactory => StoreFactory.Instance;

        public override bool StrictEquality => false;
        public override bool SupportsAnsi => false;
        public override bool SupportsUnicodeToAnsiConversion => true;
        public override bool SupportsLargeStringComparisons => true;
        public override bool SupportsBinaryKeys => true;
        public override bool SupportsDecimalComparisons => false;
        public override bool PreservesDateTimeKind => false;
        public override DateTime DefaultDateTime => default;
    }
}
