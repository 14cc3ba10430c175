"""Tests of the provider. `VMLabTests.OpenTofuTests` and `EverydayTests` run those that need a lab."""
