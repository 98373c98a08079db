using DEngine.Extensions.Tests;

// The tests start this program for scenarios that need their own process.
return BlockedApplication.Run(args[0], args[1]);
