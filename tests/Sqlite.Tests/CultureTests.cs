using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;

namespace DEngine.Sqlite.Tests;

/// <summary>Results do not depend on the culture of the host or of the caller.</summary>
public sealed class CultureTests
{
    private static readonly DateTime At = new(2031, 2, 3, 4, 5, 6);

    private static readonly decimal[] Amounts = [10.5m, -1.25m, 9.125m, 100.75m];

    public static TheoryData<string> Cultures => ["de-DE", "ar-SA", "th-TH", "tr-TR"];

    [Theory]
    [MemberData(nameof(Cultures))]
    public async Task Commands_replies_and_queries_give_the_same_results_in_every_culture(string name)
    {
        CultureInfo culture = CultureInfo.CurrentCulture = CultureOf(name);
        await using EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(1, AnySql.Services(() => new Ledger()));
        IReplicated<ReplicatedDatabase> ledger = cluster[1].StateMachine<Ledger>();
        foreach (decimal amount in Amounts)
            Assert.Equal(new Paid(amount, FormattableString.Invariant($"{amount} {At} I")), await ledger.SendAsync(new Pay(amount, At)));

        await ledger.QueryAsync(async db =>
        {
            await using var context = new LedgerContext(db);
            Assert.Equal(Amounts.Order(), await context.Payments.OrderBy(row => row.Amount).Select(row => row.Amount).ToListAsync());
            Assert.Equal(Amounts.Sum(), await context.Payments.SumAsync(row => row.Amount));
            Assert.Equal(2, await context.Payments.CountAsync(row => row.Amount > 9.5m && row.At == At));
            Assert.All(await context.Payments.ToListAsync(), row => Assert.Equal(At, row.At));
            Assert.Equal("1.5", $"{1.5}");
        });
        Assert.Same(culture, CultureInfo.CurrentCulture);
    }

    /// <summary>Without ICU, which the tests normally run without, a culture with other separators and signs stands in for the real one.</summary>
    private static CultureInfo CultureOf(string name)
    {
        if (Array.Find(CultureInfo.GetCultures(CultureTypes.SpecificCultures), culture => culture.Name == name) is { } real) return real;
        var substitute = (CultureInfo)CultureInfo.InvariantCulture.Clone();
        substitute.NumberFormat = new NumberFormatInfo { NumberDecimalSeparator = ",", NumberGroupSeparator = ".", NegativeSign = "\u061c-" };
        substitute.DateTimeFormat.ShortDatePattern = "dd.MM.yyyy";
        return substitute;
    }

    private sealed record Pay([property: JsonConverter(typeof(CurrentCultureConverter))] decimal Amount, DateTime At) : ICommand<Paid>;

    private sealed record Paid([property: JsonConverter(typeof(CurrentCultureConverter))] decimal Amount, string Text);

    private sealed record Payment(long Id, decimal Amount, DateTime At);

    private sealed class CurrentCultureConverter : JsonConverter<decimal>
    {
        public override decimal Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            decimal.Parse(reader.GetString()!, CultureInfo.CurrentCulture);

        public override void Write(Utf8JsonWriter writer, decimal value, JsonSerializerOptions options) =>
            writer.WriteStringValue(value.ToString(CultureInfo.CurrentCulture));
    }

    private sealed class LedgerContext(SqliteConnection connection) : DbContext(new DbContextOptionsBuilder().UseSqlite(connection).Options)
    {
        public DbSet<Payment> Payments => Set<Payment>();
    }

    private sealed class Ledger : ReplicatedDatabase
    {
        public Ledger()
        {
            AddMigration(1, "CREATE TABLE Payments (Id INTEGER PRIMARY KEY, Amount TEXT, At TEXT)");
            AddCommand<Pay, Paid>((db, pay, context) => db.Query(
                "INSERT INTO Payments (Amount, At) VALUES (?1, ?2) RETURNING Amount, At",
                row => new Paid(row.GetDecimal(0), $"{row.GetDecimal(0)} {row.GetDateTime(1)} {CultureInfo.CurrentCulture.TextInfo.ToUpper('i')}"),
                pay.Amount, pay.At)[0]);
        }
    }
}
