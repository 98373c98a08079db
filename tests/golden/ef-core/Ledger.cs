using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Migrations;

namespace DEngine.Golden;

internal sealed class Customer
{
    public int Id { get; set; }

    public required string Name { get; set; }

    public decimal Balance { get; set; }

    public List<Invoice> Invoices { get; } = [];
}

internal sealed class Invoice
{
    public int Id { get; set; }

    public int CustomerId { get; set; }

    public required string Text { get; set; }

    public Guid Receipt { get; set; }

    public byte[]? Scan { get; set; }

    public DateTime? PaidAt { get; set; }
}

/// <summary>The EF Core context in the golden data. The stored databases list its migrations, so those never change.</summary>
internal sealed class Ledger(DbContextOptions<Ledger> options) : DbContext(options)
{
    public const string Name = "ledger";

    public DbSet<Customer> Customers => Set<Customer>();

    public DbSet<Invoice> Invoices => Set<Invoice>();

    protected override void OnModelCreating(ModelBuilder modelBuilder) =>
        modelBuilder.Entity<Customer>().Property(customer => customer.Balance).IsConcurrencyToken();
}

[DbContext(typeof(Ledger))]
[Migration("20260101000001_Create")]
internal sealed class Create : Migration
{
    protected override void Up(MigrationBuilder migrationBuilder) => migrationBuilder.Sql("""
        CREATE TABLE Customers (Id INTEGER NOT NULL PRIMARY KEY AUTOINCREMENT, Name TEXT NOT NULL, Balance TEXT NOT NULL, Fax TEXT);
        CREATE TABLE Invoices (
            Id INTEGER NOT NULL PRIMARY KEY AUTOINCREMENT, CustomerId INTEGER NOT NULL REFERENCES Customers (Id) ON DELETE CASCADE,
            Text TEXT NOT NULL, Receipt TEXT NOT NULL, Scan BLOB, PaidAt TEXT);
        INSERT INTO Customers (Name, Balance, Fax) VALUES ('seeded', '0.0', 'dropped later');
        """);
}

[DbContext(typeof(Ledger))]
[Migration("20260101000002_UniqueNames")]
internal sealed class UniqueNames : Migration
{
    protected override void Up(MigrationBuilder migrationBuilder) => migrationBuilder.CreateIndex("IX_Customers_Name", "Customers", "Name", unique: true);
}

/// <summary>EF Core rebuilds the table with foreign keys turned off, so the invoices must survive.</summary>
[DbContext(typeof(Ledger))]
[Migration("20260101000003_DropFax")]
internal sealed class DropFax : Migration
{
    protected override void Up(MigrationBuilder migrationBuilder) => migrationBuilder.DropColumn("Fax", "Customers");

    protected override void BuildTargetModel(ModelBuilder modelBuilder) => modelBuilder.Entity("Customer", customer =>
    {
        customer.Property<int>("Id").ValueGeneratedOnAdd().HasColumnType("INTEGER");
        customer.Property<string>("Name").IsRequired().HasColumnType("TEXT");
        customer.Property<decimal>("Balance").HasColumnType("TEXT");
        customer.HasKey("Id");
        customer.HasIndex("Name").IsUnique();
        customer.ToTable("Customers");
    });
}

/// <summary>The stored databases lack this migration, so a later release applies it.</summary>
[DbContext(typeof(Ledger))]
[Migration("20260101000004_AddRegion")]
internal sealed class AddRegion : Migration
{
    protected override void Up(MigrationBuilder migrationBuilder) => migrationBuilder.AddColumn<string>("Region", "Customers", defaultValue: "north");
}
