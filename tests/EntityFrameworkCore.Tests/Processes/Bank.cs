using System.ComponentModel.DataAnnotations;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Migrations;

namespace DEngine.EntityFrameworkCore.Tests.Processes;

internal class Bank(DbContextOptions options) : DbContext(options)
{
    protected override void OnModelCreating(ModelBuilder modelBuilder)
    {
        modelBuilder.Entity<Account>();
        modelBuilder.Entity<Scan>();
        modelBuilder.Entity<Wallet>();
        modelBuilder.Entity<Payment>();
    }
}

internal sealed class NextBank(DbContextOptions<NextBank> options) : Bank(options)
{
    protected override void OnModelCreating(ModelBuilder modelBuilder)
    {
        base.OnModelCreating(modelBuilder);
        modelBuilder.Entity<Entry>().Property<bool>("IsAudited");
    }
}

internal sealed class Account
{
    public int Id { get; set; }

    public decimal Balance { get; set; }

    [ConcurrencyCheck]
    public int Version { get; set; }

    public List<Entry> Entries { get; init; } = [];
}

internal sealed class Entry
{
    public int Id { get; set; }

    public required string Note { get; set; }

    public decimal Amount { get; set; }
}

internal sealed class Scan
{
    public int Id { get; set; }

    public required byte[] Bytes { get; set; }
}

internal sealed class Wallet
{
    public int Id { get; set; }

    public int Balance { get; set; }
}

internal sealed class Payment
{
    public int Id { get; set; }

    public int Number { get; set; }

    public required string Note { get; set; }

    public int Payer { get; set; }

    public int Payee { get; set; }
}

[DbContext(typeof(Bank))]
[Migration("1_Create")]
internal sealed class CreateBank : Migration
{
    protected override void Up(MigrationBuilder migrationBuilder) => migrationBuilder.Sql($"""
        CREATE TABLE Account (Id INTEGER PRIMARY KEY, Balance TEXT NOT NULL, Version INTEGER NOT NULL);
        CREATE TABLE Entry (Id INTEGER PRIMARY KEY, AccountId INTEGER REFERENCES Account (Id), Note TEXT NOT NULL, Amount TEXT NOT NULL);
        CREATE TABLE Scan (Id INTEGER PRIMARY KEY, Bytes BLOB NOT NULL);
        CREATE TABLE Payment (Id INTEGER PRIMARY KEY, Number INTEGER NOT NULL, Note TEXT NOT NULL, Payer INTEGER NOT NULL, Payee INTEGER NOT NULL);
        CREATE TABLE Wallet (Id INTEGER PRIMARY KEY, Balance INTEGER NOT NULL);
        INSERT INTO Wallet (Balance) VALUES {string.Join(", ", Enumerable.Repeat($"({Teller.InitialBalance})", BankApplication.Accounts))};
        """);
}

[DbContext(typeof(NextBank))]
[Migration("1_Create")]
internal sealed class CreateNextBank : Migration
{
    protected override void Up(MigrationBuilder migrationBuilder) => migrationBuilder.Operations.AddRange(new CreateBank().UpOperations);
}

[DbContext(typeof(NextBank))]
[Migration("2_Audit")]
internal sealed class AddAudit : Migration
{
    protected override void Up(MigrationBuilder migrationBuilder)
    {
        migrationBuilder.AddColumn<bool>("IsAudited", "Entry", defaultValue: true);
        if (File.ReadAllText(BankApplication.NextReleasePath) is not "" and var sql) migrationBuilder.Sql(sql);
    }
}
